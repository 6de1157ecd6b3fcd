/** Selects the events that are worth reading among the many events of a cluster.
 *
 * @import {TrackedMessage, Moment} from "./types.js"
 */

import { isHeartbeat } from "./messages.js";

/** Frequent events, shown only with "every step". */
const FREQUENT = new Set([
  "Save",
  "HandleAppendEntriesResponse",
  "HandlePreVoteResponse",
  "HandleRequestVoteResponse",
  "HandleInstallSnapshotRequest",
  "HandleInstallSnapshotResponse",
  "HandleReadIndexRequest",
  "HandleReadIndexResponse",
]);
const REPEATED = new Set(["ClientRequest", "AdvanceCommitIndex", "HandleAppendEntriesRequest"]);
/** If one of these follows within this time, only the latest is kept, because a busy cluster has many requests. */
const AGAIN_S = 2;
/** The first screen omits these, as the prompt does. They would push an election out of sight. */
export const DETAILS = new Set([...REPEATED, "HandlePreVoteRequest", "UpdateTerm", "Follow", "LeaderGone"]);

/** The selected events, in order. */
export class NotableEvents {
  /** @type {Moment[]} */
  moments = [];
  /** @type {Map<string, Moment>} */
  #latest = new Map();

  /**
   * @param {Moment} moment
   * @param {TrackedMessage | undefined} tracked  The message that arrives with it.
   */
  take(moment, tracked) {
    const { text, action, node, message, t } = moment.event;
    if (!text || FREQUENT.has(action) || tracked?.routine || (message && isHeartbeat(message))) return;
    if (REPEATED.has(action) && !moment.isLoss) {
      const before = this.#latest.get(`${action} ${node}`);
      if (before && t - before.event.t < AGAIN_S) this.moments.splice(this.moments.lastIndexOf(before), 1);
      this.#latest.set(`${action} ${node}`, moment);
    }
    this.moments.push(moment);
  }

  /** Drop all events except these. @param {Moment[]} moments */
  keep(moments) {
    const kept = new Set(moments);
    this.moments = this.moments.filter((moment) => kept.has(moment) && moment.event.text);
  }
}
