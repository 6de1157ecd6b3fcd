/** Values computed from successive status responses: replication lag, percentiles, round trips and the commit rate.
 *
 * @import {NodeStatus, Peer, Status} from "../server/status.js"
 */

/**
 * How much of the leader's log a server has that is catching up before it gets a vote; null for any other server.
 *
 * @param {Pick<NodeStatus, "first_index" | "last_index" | "voters">} leader
 * @param {Pick<Peer, "server_id" | "match_index">} peer
 */
export function caughtUp({ first_index, last_index, voters }, { server_id, match_index }) {
  if (server_id in voters || match_index >= last_index) return null;
  return { has: Math.max(0, match_index - first_index + 1), of: last_index - first_index + 1 };
}

/** Number of samples kept, one per second. */
const KEPT = 300;

/** Records the length of the leader's log over time. */
export class Lag {
  /** @type {{at: number, last: number}[]} */
  #seen = [];
  /** @type {string | null} */
  #leader = null;

  /** Record that the log of `leader` ends at `last`. @param {number} at @param {string} leader @param {number} last */
  take(at, leader, last) {
    this.#seen = leader === this.#leader ? [...this.#seen.slice(1 - KEPT), { at, last }] : [{ at, last }];
    this.#leader = leader;
  }

  /** For how many seconds the leader has had entries after `index`. @param {number} index */
  since(index) {
    const now = this.#seen[this.#seen.length - 1];
    if (index >= now.last) return 0;
    const row = this.#seen.findLastIndex(({ last }) => last <= index);
    if (row < 0) return now.at - this.#seen[0].at;
    const [before, after] = [this.#seen[row], this.#seen[row + 1]];
    // Interpolate between two samples.
    const part = (index - before.last) / (after.last - before.last);
    return now.at - before.at - part * (after.at - before.at);
  }
}

/**
 * A percentile of the values measured between two samples, from the buckets of a Prometheus histogram.
 *
 * @param {Record<string, number>} now
 * @param {Record<string, number>} before
 * @param {string} name  The name of the histogram.
 * @param {number} part  0.99 for the 99th percentile.
 * @returns {number | null}  In seconds; null if there were no values.
 */
export function percentile(now, before, name, part) {
  const prefix = `${name}_bucket{le="`;
  const buckets = Object.keys(now)
    .filter((key) => key.startsWith(prefix))
    .map((key) => ({
      bound: Number(key.slice(prefix.length, -2).replace("+Inf", "Infinity")),
      count: now[key] - (before[key] ?? 0),
    }))
    .sort((one, other) => one.bound - other.bound);
  const total = buckets[buckets.length - 1]?.count ?? 0;
  if (total <= 0) return null;
  const row = buckets.findIndex(({ count }) => count >= total * part);
  const [from, below] = row ? [buckets[row - 1].bound, buckets[row - 1].count] : [0, 0];
  const { bound, count } = buckets[row];
  if (bound === Infinity) return from;
  return from + ((total * part - below) / (count - below)) * (bound - from);
}

/** Number of round trips kept, one per second. */
const TRIPS_KEPT = 60;
/** If a follower has not answered for longer than this, its last value is outdated and not counted again. */
const FRESH_S = 2;

/** The round-trip times that each leader has measured, also after its term. */
export class RoundTrips {
  /** @type {Map<string, number[]>} */
  #seen = new Map();

  /** @param {Pick<Status, "nodes">} status */
  take({ nodes }) {
    for (const { id, status } of nodes) {
      for (const { server_id, answered_s, heard_s } of status?.peers ?? []) {
        if (answered_s == null || heard_s === null || heard_s > FRESH_S) continue;
        const key = `${id} ${server_id}`;
        this.#seen.set(key, [...(this.#seen.get(key) ?? []).slice(1 - TRIPS_KEPT), answered_s]);
      }
    }
  }

  /**
   * The median of the last values, in seconds; null if `from` was never the leader of `to`.
   *
   * @param {string} from
   * @param {string} to
   * @returns {number | null}
   */
  between(from, to) {
    const sorted = [...(this.#seen.get(`${from} ${to}`) ?? [])].sort((one, other) => one - other);
    return sorted.length ? sorted[Math.floor(sorted.length / 2)] : null;
  }
}

const COMMANDS = "tfraft_store_commands_total";

/**
 * The number of commands committed between two responses, as counted by the current leader; null if unknown. The number
 * of entries would be too low, because busy clients share them.
 *
 * @param {Status} status
 * @param {Status} before
 */
export function commandsSince(status, before) {
  const [now, then] = [status, before].map(
    ({ nodes }) => nodes.find(({ id }) => id === status.leader)?.metrics?.[COMMANDS],
  );
  return now === undefined || then === undefined || now < then ? null : now - then;
}

/** Committed commands per second, averaged over the last few responses. */
export class CommitRate {
  /** @type {{at: number, status: Status}[]} */
  #seen = [];
  /** @type {number | null} */
  now = null;

  /** @param {Status} status @param {number} [at]  In seconds. */
  take(status, at = performance.now() / 1000) {
    this.#seen = [...this.#seen.slice(-3), { at, status }];
    const first = this.#seen[0];
    const count = commandsSince(status, first.status);
    this.now = count === null || at <= first.at ? null : count / (at - first.at);
  }
}
