/** Determines when the page shows each event. Messages take a tenth of a millisecond, too fast to see an election. So
 * important messages are shown for long enough to be seen, and the page catches up during quiet times.
 *
 * @import {TrackedMessage, Moment, TraceEvent} from "./types.js"
 */

import { MIN_TRANSIT_S } from "./messages.js";

/** @type {Record<string, number>} Minimum display time in seconds for each kind of message. */
const TRANSIT_S = {
  PreVote: 0.7,
  PreVoteReply: 0.6,
  RequestVote: 0.9,
  RequestVoteReply: 0.8,
  TimeoutNow: 0.9,
  AppendEntries: 0.6,
  AppendEntriesReply: 0.45,
  InstallSnapshot: 0.6,
  InstallSnapshotReply: 0.3,
};
const OF_ELECTIONS = new Set(["PreVote", "PreVoteReply", "RequestVote", "RequestVoteReply", "TimeoutNow"]);
/** While the page is behind, quiet times are shortened to this share. */
const CATCH_UP_SHARE = 0.4;

/**
 * The maximum delay in seconds behind the cluster, while an election or a write is shown.
 *
 * @typedef {{election: number, write: number}} MaxDelay
 */

/** @type {MaxDelay} */
export const LIVE = { election: 8, write: 2.5 };
/** @type {MaxDelay} */
export const RECORDED = { election: Infinity, write: Infinity };

/** Above this number of requests per second, single writes cannot be followed, and are not slowed down. */
const BUSY_FROM = 4;

/** The number of requests in about the last second. */
export class RequestRate {
  #requests = 0;
  #t = 0;

  /** @param {TraceEvent} event */
  take({ t, action }) {
    this.#requests = this.#requests * Math.exp(this.#t - t) + (action === "ClientRequest" ? 1 : 0);
    this.#t = t;
  }

  get isHigh() {
    return this.#requests > BUSY_FROM;
  }
}

/**
 * The time at which `event` is displayed: its own time, or later if earlier events were slowed down.
 *
 * @param {TraceEvent} event
 * @param {Moment | undefined} before  The moment before this one.
 * @param {TrackedMessage[]} causes  The messages that must have arrived by then.
 * @param {MaxDelay} maxDelay
 * @param {number} [heldS]  See `History.heldS`.
 * @returns {number}
 */
export function displayTimeOf(event, before, causes, maxDelay, heldS = 0) {
  if (!before) return event.t;
  const passed = Math.max(0, event.t - before.event.t);
  // Simultaneous events are still displayed one after the other, so that each is a step.
  const next = Math.max(event.t + heldS, before.at + passed * CATCH_UP_SHARE, before.at + 1e-6);
  const behind = before.at - before.event.t - heldS;
  const awaited = causes.filter(({ kind }) => behind < (OF_ELECTIONS.has(kind) ? maxDelay.election : maxDelay.write));
  return Math.max(next, ...awaited.map((message) => message.sent.at + transitOf(message)));
}

/**
 * The time in the cluster when the page shows `at`, after its last moment. The page catches up as it would before a
 * further event, since a cluster with manual elections and without a leader may have none for hours.
 *
 * @param {Moment} last
 * @param {number} at
 * @param {number} heldS  See `History.heldS`.
 */
export function timeAfter(last, at, heldS) {
  const shownS = Math.max(0, at - last.at);
  const caughtUp = Math.min(last.event.t + shownS / CATCH_UP_SHARE, at - heldS);
  return Math.max(last.event.t + shownS, caughtUp);
}

/** The seconds for which a message is shown before its effect. @param {TrackedMessage} message */
function transitOf({ kind, own, routine }) {
  if (routine) return MIN_TRANSIT_S;
  return own ? TRANSIT_S.AppendEntries : (TRANSIT_S[kind] ?? 0);
}
