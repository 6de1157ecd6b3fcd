/** Describes the role and activity of a node, briefly and in a sentence.
 *
 * @import {Node, Part} from "../model/types.js"
 */

import { formatNumber } from "./format.js";

/** A student's node may not show all of its state, and a node that was not traced has not. @param {Node} node @param {Part} part */
export const shows = (node, part) => !node.unknown?.includes(part) && !node.unreported?.includes(part);

/** The role, or why it does not act. @param {Node | undefined} node */
export function roleOf(node) {
  if (!node) return "unknown";
  if (node.role === "down") return node.removed ? "not a member" : "✕ down";
  if (node.paused) return "‖ paused";
  if (node.role === "leader") return "★ leader";
  if (node.role === "candidate") return "candidate";
  if (node.role === "pre-candidate") return "asks first";
  return node.learners.includes(node.id) ? "learner" : "follower";
}

/**
 * The part of a node in an election that is under way: the count of a candidate, or the vote of another node. Votes of
 * other terms are left out, because they would seem to belong to this election.
 *
 * @param {Node} node
 * @param {Node[]} nodes  The whole cluster.
 */
export function partInElection(node, nodes) {
  if (node.role.endsWith("candidate")) return shows(node, "votes") ? countOf(node) : "";
  const isElecting = nodes.some(({ role, term }) => role === "candidate" && term === node.term);
  return isElecting && node.voted_for && node.voted_for !== node.id ? voteOf(node) : "";
}

/** Its vote in its current term. @param {Node} node */
export function voteOf({ id, voted_for }) {
  if (!voted_for) return "has not voted";
  return `voted for ${voted_for === id ? "itself" : voted_for}`;
}

/** Such as "2 votes, needs 3". "2 of 3 votes" would read like a majority of three servers. @param {Node} node */
function countOf(node) {
  const count = node.votes.length;
  const noun = node.role === "candidate" ? "vote" : "pre-vote";
  const votes = `${count} ${noun}${count === 1 ? "" : "s"}`;
  return node.to_elect?.length ? `${votes}, needs ${describeSizes(node.to_elect)}` : votes;
}

/** The size of a quorum. A joint configuration has one for the old and one for the new voters (§4.3). @param {number[]} sizes */
function describeSizes([first, second]) {
  return second === undefined ? `${first}` : `${first} old and ${second} new`;
}

/**
 * Additional information: the delay of its messages, and its votes.
 *
 * @param {Node} node
 * @param {string} votes  From `partInElection` or `voteOf`, or empty.
 * @param {number} [delay_ms]
 */
export function remarkOn(node, votes, delay_ms) {
  if (node.role === "down") return "";
  return [delay_ms && `slow: +${formatNumber(delay_ms)} ms`, votes].filter(Boolean).join(" · ");
}

/**
 * What it is doing, and the section that explains it.
 *
 * @param {Node} node
 * @param {number} [delay_ms]
 * @returns {[string, string]}
 */
export function describeNode(node, delay_ms, isManual = false) {
  const [sentence, section] = node.paused && node.role !== "down" ? PAUSED : doing(node, isManual);
  if (!delay_ms || node.role === "down") return [sentence, section];
  return [`${sentence} Each message to and from it is delayed by ${formatNumber(delay_ms)} ms.`, section];
}

/** @type {[string, string]} */
const PAUSED = [
  "Its process is paused: it neither sends nor receives messages, while time passes for the others.",
  "§3.9",
];

/** @param {Node} node @param {boolean} isManual @returns {[string, string]} */
function doing(node, isManual) {
  const { to_elect = [], to_commit = [] } = node;
  switch (node.role) {
    case "leader":
      if (!to_commit.length) return ["It accepts all writes, and sends them to the others.", "§3.5"];
      return [
        `It accepts all writes, and sends them to the others. Once an entry of its own term is on ${describeSizes(to_commit)}${to_commit.length > 1 ? "" : ` of ${node.voters.length}`} disks, it is committed, with all before it.`,
        "§3.5",
      ];
    case "candidate":
      if (!to_elect.length) return ["It has no leader, and requests votes.", "§3.4"];
      return [
        `It has no leader, and requests votes: it ${shows(node, "votes") ? `has ${node.votes.length}, and ` : ""}needs ${describeSizes(to_elect)}.`,
        "§3.4",
      ];
    case "pre-candidate":
      return [
        "It had no leader for an election timeout, or found that its leader's process has ended. It requests pre-votes before it increases its term.",
        "§9.6",
      ];
    case "down":
      if (node.removed) return ["It is not a member of the cluster, and is not running.", "§4.1"];
      return ["It is not running. It keeps the data on its disk, and continues from there.", "§3.8"];
    default:
      if (isManual) return ["It has no running timer, and starts an election only when you let it time out.", "§3.4"];
      if (!node.leader && !shows(node, "leader"))
        return ["The heartbeats of a leader reset its election timer. Without them, it starts an election.", "§3.4"];
      return [
        node.leader
          ? `It follows ${node.leader}, whose heartbeats reset its election timer. Without them, it starts an election.`
          : "It has no leader. When its election timer expires, it starts an election.",
        "§3.4",
      ];
  }
}
