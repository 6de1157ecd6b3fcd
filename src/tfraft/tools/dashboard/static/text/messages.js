/** Describes messages: in a few words for the picture, and in a sentence.
 *
 * @import {TrackedMessage, Message} from "../model/types.js"
 */

import { entriesIn } from "../model/messages.js";

/** @type {Record<string, (fields: Record<string, any>, message: Message) => string>} */
const SHORT = {
  PreVote: () => "pre-vote?",
  PreVoteReply: (fields) => (fields.vote_granted ? "I would" : "no"),
  RequestVote: () => "vote?",
  RequestVoteReply: (fields) => (fields.vote_granted ? "yes" : "no"),
  AppendEntries: (fields, message) => nameOfEntries((fields.prev_log_index ?? 0) + 1, entriesIn(message)),
  AppendEntriesReply: (fields) => (fields.success === false ? "no" : "ok"),
  InstallSnapshot: () => "snapshot",
  InstallSnapshotReply: () => "got it",
  TimeoutNow: () => "take over",
  ReadIndex: () => "read at?",
  ReadIndexReply: (fields) => `read at ${fields.read_index ?? "?"}`,
  Busy: () => "busy",
};

/** @param {number} first @param {number} count */
function nameOfEntries(first, count) {
  if (!count) return "";
  return count === 1 ? `entry ${first}` : `entries ${first}–${first + count - 1}`;
}

/** @type {Record<string, string>} Signs for requests; answers have others. */
const SIGNS = {
  PreVote: "?",
  RequestVote: "?",
  ReadIndex: "?",
  AppendEntries: "+",
  InstallSnapshot: "+",
  TimeoutNow: "!",
};

/** @type {Record<string, (fields: Record<string, any>, message: Message) => string>} */
const SENTENCES = {
  PreVote: (_, { from, to, term }) =>
    `${from} asks ${to} whether it would vote for it in term ${term}. This does not change any term.`,
  PreVoteReply: (fields, { from, to }) => `${from} ${fields.vote_granted ? "would vote" : "would not vote"} for ${to}.`,
  RequestVote: ({ last_log_index: index, last_log_term: itsTerm }, { from, to, term }) =>
    `${from} asks ${to} for its vote in term ${term}. Its log ends at index ${index} of term ${itsTerm}.`,
  RequestVoteReply: (fields, { from, to }) =>
    `${from} ${fields.vote_granted ? "gives its vote to" : "refuses its vote to"} ${to}.`,
  AppendEntries: ({ prev_log_index: index, prev_log_term: itsTerm }, message) => {
    const [count, place] = [entriesIn(message), `index ${index} of term ${itsTerm}`];
    if (!count) return `${message.from} sends ${message.to} a heartbeat: it is the leader, and its log has ${place}.`;
    return `${message.from} sends ${message.to} ${count === 1 ? "an entry" : `${count} entries`} to follow ${place}.`;
  },
  AppendEntriesReply: (fields, { from, to }) => {
    if (fields.success === undefined && fields.read_round) {
      return `${from} confirms that ${to} is still its leader, so that reads need not wait for its disk.`;
    }
    return fields.success === false
      ? `${from} refuses: its log does not have the entry before these, so ${to} must go back, or the request is of an old term.`
      : `${from} confirms to ${to} that its log matches up to index ${fields.match_index}, and is on disk.`;
  },
  InstallSnapshot: (_, { from, to }) =>
    `${from} sends a part of its snapshot to ${to}, which needs entries that were compacted away.`,
  InstallSnapshotReply: (fields, { from }) => `${from} has the first ${fields.offset} bytes of the snapshot.`,
  TimeoutNow: (_, { from, to }) => `${from} asks ${to} to start an election at once, to transfer its leadership.`,
  ReadIndex: (_, { from, to }) => `${from} asks the leader ${to} for the read index.`,
  ReadIndexReply: (fields, { to }) => `${to} can read when it has applied index ${fields.read_index}.`,
};

/** @type {Record<string, string>} The section of the dissertation for each kind. */
const SECTIONS = {
  PreVote: "§9.6",
  PreVoteReply: "§9.6",
  RequestVote: "§3.4",
  RequestVoteReply: "§3.6.1",
  AppendEntries: "§3.5",
  AppendEntriesReply: "§3.5",
  InstallSnapshot: "§5.1",
  InstallSnapshotReply: "§5.1",
  TimeoutNow: "§3.10",
  ReadIndex: "§6.4",
  ReadIndexReply: "§6.4",
};

/** The label of a message in the picture; heartbeats have none, except those of a read. @param {TrackedMessage} message */
export function labelOf(message) {
  if (message.own) return message.routine ? "" : message.kind;
  if (message.isOfRead) return message.kind === "AppendEntries" ? "still leader?" : "yes";
  return message.routine ? "" : (SHORT[message.kind]?.(message.fields ?? {}, message) ?? message.kind);
}

/**
 * The label as a single character, for pictures with many nodes.
 *
 * @param {TrackedMessage} message
 */
export function signOf(message) {
  if (message.routine) return "";
  if (isRefusal(message)) return "✕";
  if (message.own) return message.kind.slice(0, 1);
  return SIGNS[message.kind] ?? "✓";
}

/** @param {Message} message */
export function describeMessage(message) {
  const sentence = message.own ? undefined : SENTENCES[message.kind];
  return sentence?.(message.fields ?? {}, message) ?? `${message.from} sends ${message.kind} to ${message.to}.`;
}

/** @param {Message} message */
export function sectionOf(message) {
  return message.own ? "" : (SECTIONS[message.kind] ?? "");
}

/** Whether it is a negative answer, which is drawn differently. @param {Message} message */
export function isRefusal({ fields }) {
  return ["vote_granted", "voteGranted", "granted", "success"].some((name) => fields?.[name] === false);
}
