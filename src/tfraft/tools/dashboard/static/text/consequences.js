/** Describes the effect of each action on a node before it is performed.
 *
 * @import {QuorumState} from "../model/quorum.js"
 */

import { bestReach, dividedGroups, hasQuorum, majority } from "../model/quorum.js";

/**
 * @typedef {object} Situation
 * @property {QuorumState} quorumState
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
  remove: ({ quorumState, node }) => {
    const voters = quorumState.voters.filter((id) => id !== node);
    const left = { ...quorumState, voters, running: quorumState.running.filter((id) => id !== node) };
    const brief = `${voters.length} voters, quorum ${majority(voters.length)}`;
    return {
      brief,
      text: `Removes it from the cluster, then stops it: ${brief} afterwards. Its id cannot be reused.`,
      loses: !hasQuorum(left),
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
export function faultConsequence({ quorumState, leader, node, isManual }, outage, brief, text) {
  if (!outage) return harmless(brief, text);
  if (outage === "isolated") return judged(quorumState, divided(quorumState, [[node]]), text);
  const left = { ...quorumState, running: quorumState.running.filter((id) => id !== node) };
  const isReplaced = leader === node && hasQuorum(left) && !isManual;
  return judged(quorumState, left, isReplaced ? `${text} The others elect a new leader.` : text);
}

/** @param {QuorumState} before @param {QuorumState} left @param {string} text @returns {Consequence} */
function judged(before, left, text) {
  const reach = `${bestReach(left).length} of ${left.voters.length} left`;
  if (hasQuorum(left)) return { brief: `${reach}: a quorum`, text: `${text} ${reach}: still a quorum.`, loses: false };
  return {
    brief: "no quorum left",
    text: `${text} ${reach}: no quorum. Writes and reads wait.`,
    loses: hasQuorum(before),
  };
}

/** @param {QuorumState} quorumState @param {string[][]} sides @returns {QuorumState} */
function divided(quorumState, sides) {
  const { network } = quorumState;
  return { ...quorumState, network: { ...network, groups: dividedGroups(network, sides) } };
}

/** @param {string} brief @param {string} text @returns {Consequence} */
function harmless(brief, text) {
  return { brief, text, loses: false };
}

/** The effect of a partition into these groups. @param {QuorumState} quorumState @param {string[][]} groups */
export function describePartition(quorumState, groups) {
  if (groups.some((group) => !group.length)) return "draw between the nodes";
  const sides = groups.map((group) => group.join(" ")).join(" ✂ ");
  const left = divided(quorumState, groups);
  return `${sides}: ${hasQuorum(left) ? `${bestReach(left).join(" ")} have a quorum` : "no side has a quorum"}`;
}
