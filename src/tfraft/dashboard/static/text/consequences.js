/** Describes the effect of each action on a node before it is performed.
 *
 * @import {QuorumState} from "../model/quorum.js"
 */

import { bestReach, hasQuorum, majority } from "../model/quorum.js";

/**
 * @typedef {object} Situation
 * @property {QuorumState} quorumState
 * @property {string | null} leader
 * @property {string} node  The node concerned.
 *
 * @typedef {object} Consequence
 * @property {string} brief  A short text for a button.
 * @property {string} text  The full explanation.
 * @property {boolean} loses  Whether the cluster would lose its quorum.
 */

/** @type {Record<string, (situation: Situation) => Consequence>} */
export const CONSEQUENCES = {
  kill: (situation) => without(situation, "Ends it immediately, like kill -9. Data that is not on disk is lost."),
  stop: (situation) => without(situation, "Stops it cleanly. A leader transfers its leadership first (§3.10)."),
  pause: (situation) => without(situation, "Pauses its process: it neither sends nor receives messages."),
  isolate: ({ quorumState, node, leader }) => {
    const network = { ...quorumState.network, groups: [[node], quorumState.voters.filter((id) => id !== node)] };
    const text =
      node === leader
        ? "It cannot commit anything, and steps down when it notices the missing replies."
        : "It receives no messages, and its pre-vote requests get no reply.";
    return judged(quorumState, { ...quorumState, network }, text);
  },
  start: ({ node }) => harmless("from its disk", `${node} starts from its disk, and catches up.`),
  resume: ({ node }) => harmless("time has passed", `${node} continues, and notices that time has passed.`),
  slow: ({ node }) =>
    harmless(
      "above its timeout",
      `Each message to and from ${node} is delayed by 200 ms. If this exceeds its election timeout, it starts elections (§3.9).`,
    ),
  lose: ({ node }) =>
    harmless(
      "sent again",
      `Of the messages to and from ${node} one in five is lost at random. Unanswered requests are repeated (§3.5).`,
    ),
  "slow-disk": ({ node, leader }) =>
    harmless(
      node === leader ? "others will lead" : "it replies later",
      `Each save of ${node} is delayed by a second. A leader whose disk hangs for an election timeout steps down (§6.2).`,
    ),
  transfer: ({ node, leader }) =>
    harmless(
      "no timeout",
      `${leader ?? "The leader"} brings ${node} up to date, and asks it to start an election at once (§3.10).`,
    ),
  snapshot: ({ node }) =>
    harmless("shortens its log", `${node} writes its state to disk, and drops the log up to there (§5.1).`),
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

/** The effect if the node stops running. @param {Situation} situation @param {string} text */
function without({ quorumState, leader, node }, text) {
  const left = { ...quorumState, running: quorumState.running.filter((id) => id !== node) };
  return judged(quorumState, left, leader === node ? `${text} The others elect a new leader.` : text);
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

/** @param {string} brief @param {string} text @returns {Consequence} */
function harmless(brief, text) {
  return { brief, text, loses: false };
}

/** The effect of a partition into these groups. @param {QuorumState} quorumState @param {string[][]} groups */
export function describePartition(quorumState, groups) {
  if (groups.some((group) => !group.length)) return "draw between the nodes";
  const sides = groups.map((group) => group.join(" ")).join(" ✂ ");
  const left = { ...quorumState, network: { ...quorumState.network, groups } };
  return `${sides}: ${hasQuorum(left) ? `${bestReach(left).join(" ")} have a quorum` : "no side has a quorum"}`;
}
