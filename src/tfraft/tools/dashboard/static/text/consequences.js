/** Describes the effect of each action on a node before it is performed. The server says whether a quorum would hold.
 *
 * @import {NodePreviews, Preview} from "../server/status.js"
 * @import {Layout} from "../view/scene.js"
 */

/**
 * @typedef {object} Situation
 * @property {Layout} layout
 * @property {boolean} hasQuorum  Whether there is one now.
 * @property {NodePreviews} previews  Those of the node concerned.
 * @property {string | null} leader
 * @property {string} node  The node concerned.
 * @property {boolean} [isLocal]  Whether this process has started the nodes.
 * @property {boolean} [isManual]  Whether elections start only on request.
 *
 * @typedef {object} Consequence
 * @property {string} brief  A short text for a button.
 * @property {string} text  The full explanation.
 * @property {boolean} loses  Whether the cluster would lose its quorum.
 */

/** The effects of the actions that are not faults. @type {Record<string, (situation: Situation) => Consequence>} */
export const CONSEQUENCES = {
  timeout: ({ node }) =>
    harmless("starts an election", `The election timer of ${node} expires: it asks for votes in a new term (§3.4).`),
  transfer: ({ node, leader }) =>
    harmless(
      "no timeout",
      `${leader ?? "The leader"} brings ${node} up to date, and asks it to start an election at once (§3.10).`,
    ),
  snapshot: ({ node, isLocal }) =>
    isLocal
      ? harmless("shortens its log", `${node} saves its state, and drops the log up to there (§5.1).`)
      : harmless(
          "saves its state",
          `${node} saves its state. Its log keeps the latest entries for slow followers (§5.1).`,
        ),
  remove: ({ previews: { removed } }) => {
    const brief = removed.holds ? `${countOf(removed)}: a quorum` : "no quorum left";
    return {
      brief,
      text: `Removes it from the cluster, then stops it. ${verdictOn(removed)} Its id cannot be reused.`,
      loses: !removed.holds,
    };
  },
};

/**
 * The effect of a fault. If it takes the node out of the cluster, the brief text says whether a quorum remains.
 *
 * @param {Situation} situation
 * @param {"" | "down" | "isolated"} outage
 * @param {string} brief
 * @param {string} text
 * @returns {Consequence}
 */
export function faultConsequence({ hasQuorum, previews, leader, node, isManual }, outage, brief, text) {
  if (!outage) return harmless(brief, text);
  const left = previews[outage];
  if (!left.holds)
    return { brief: "no quorum left", text: `${text} ${verdictOn(left)} Writes and reads wait.`, loses: hasQuorum };
  const election = outage === "down" && leader === node && !isManual ? " The others elect a new leader." : "";
  return harmless(`${countOf(left)}: a quorum`, `${text}${election} ${verdictOn(left)}`);
}

/** @param {Preview} preview */
function countOf({ connected, of }) {
  return `${connected.length} of ${of} left`;
}

/** @param {Preview} preview */
function verdictOn(preview) {
  return `${countOf(preview)}: ${preview.holds ? "still a quorum" : "no quorum"}.`;
}

/** @param {string} brief @param {string} text @returns {Consequence} */
function harmless(brief, text) {
  return { brief, text, loses: false };
}

/**
 * The effect of a partition into these groups.
 *
 * @param {string[][]} groups
 * @param {Preview} [preview]  Missing until the server has answered.
 */
export function describePartition(groups, preview) {
  if (groups.some((group) => !group.length)) return "draw between the nodes";
  const sides = groups.map((group) => group.join(" ")).join(" ✂ ");
  if (!preview) return sides;
  return `${sides}: ${preview.holds ? `${preview.connected.join(" ")} have a quorum` : "no side has a quorum"}`;
}
