/** Finds the moments of a write in the history: request, acknowledgement, commit and reply. For a server that has
 * missed the write, they are its refusal, the leader's step back, and the match. For a read, they are its round of
 * heartbeats, and the replies.
 *
 * @import {History} from "../../model/history.js"
 * @import {Node} from "../../model/types.js"
 * @import {Stop} from "./steps.js"
 */

import { isRefusal } from "../../text/messages.js";
import { MOMENT_S } from "../../view/command_line.js";

/** Half of the time for which the picture shows an AppendEntries. */
const UNDER_WAY_S = 0.3;

/**
 * @typedef {object} Write
 * @property {string} command
 * @property {string} [slow]  The follower that gets the entry only after the reply, which shows that a majority is enough.
 * @property {string} [missedBy]  Instead of `slow`: a server that was down during the command, and is started now.
 * @property {boolean} [isRead]  Instead of `slow`: the command is a read, which has no entry.
 * @property {string[]} sentences  One for each moment.
 */

/**
 * The stops of a write that has been committed, or of a read whose round has been answered.
 *
 * @param {History} history
 * @param {Write} write
 * @returns {Stop[]}
 */
export function stopsOfWrite(history, { command, missedBy, isRead, sentences }) {
  let times;
  if (isRead) times = timesOfRead(history);
  else if (missedBy) times = timesOfRepair(history, missedBy);
  else times = timesOfWrite(history, command);
  return sentences.map((text, row) => ({ at: times[row], text }));
}

/** Whether a reply to the round of a read has reached the leader. @param {History} history */
export const isRoundAnswered = ({ tracker }) =>
  tracker.messages.some(({ isOfRead, kind, arrived }) => isOfRead && kind === "AppendEntriesReply" && arrived);

/** The times at which the first heartbeat of the round, and the first reply, are half way. @param {History} history */
function timesOfRead({ tracker }) {
  return ["AppendEntries", "AppendEntriesReply"].map((kind) => {
    const first = tracker.messages.find((one) => one.isOfRead && one.kind === kind && one.arrived);
    if (!first?.arrived) throw new Error("the picture does not show the round of heartbeats");
    return (first.sent.at + first.arrived.at) / 2;
  });
}

/** @param {History} history @param {string} follower */
function timesOfRepair({ moments }, follower) {
  const refusal = moments.findLastIndex(
    ({ event: { node, message } }) => node === follower && message?.from === follower && isRefusal(message),
  );
  const later = moments.slice(refusal);
  const back = later.find(({ event }) => event.state?.next?.[follower]);
  const match = later.find(({ event }) => event.state?.match?.[follower]);
  if (!back || !match) throw new Error(`the picture does not show the repair of ${follower}`);
  // Without slow motion, the match follows within a millisecond, and the history may end soon after it.
  const underWay = Math.min(back.at + UNDER_WAY_S, (back.at + match.at) / 2);
  return [(later[0].at + back.at) / 2, underWay, match.at];
}

/** @param {History} history @param {string} command */
function timesOfWrite(history, command) {
  const entryOf = (/** @type {Node} */ node) => node.log.findLast((entry) => entry.command === command);
  /** The first moment after which its own node meets the condition. @param {(node: Node) => unknown} condition */
  const first = (condition) => {
    const found = history.moments.find(({ event }, row) => event.node && condition(nodeAfter(history, row)));
    if (!found) throw new Error(`the picture does not show ${command}`);
    return { at: found.at, id: found.event.node ?? "" };
  };
  const request = first(entryOf);
  const stored = first((node) => node.id !== request.id && entryOf(node));
  const commit = first((node) => node.applied >= (entryOf(node)?.index ?? Infinity));
  return [request.at, (stored.at + commit.at) / 2, commit.at, commit.at + 2 * MOMENT_S];
}

/** @param {History} history @param {number} row */
const nodeAfter = (history, row) => history.world(row + 1).nodes[history.moments[row].event.node ?? ""];
