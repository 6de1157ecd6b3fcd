/** Defines the charts, and the source of their values.
 *
 * @import {NodeInfo, Status} from "../server/status.js"
 * @import {ChartOptions, Values} from "./chart.js"
 */

import { Lag, commandsSince, percentile } from "../model/statistics.js";
import { formatBytes, formatCount, formatDuration } from "../text/format.js";

/**
 * @typedef {ChartOptions & {read: (status: Status, before: Status, seconds: number) => Values}} Figure
 *   `seconds` have passed since `before`.
 */

/**
 * A value for each node.
 *
 * @param {Pick<Status, "nodes">} status
 * @param {(node: NodeInfo) => number | null | undefined} valueOf
 * @returns {Values}
 */
function ofEach({ nodes }, valueOf) {
  return Object.fromEntries(nodes.map((node) => [node.id, valueOf(node) ?? null]));
}

/** @param {Status} status @param {string | null} id */
function metricsOf({ nodes }, id) {
  return nodes.find((node) => node.id === id)?.metrics ?? {};
}

/** The highest value of all nodes. @param {Status} status @param {string} name */
function highest({ nodes }, name) {
  return Math.max(0, ...nodes.map((node) => node.metrics?.[name] ?? 0));
}

/** The leader's value for each follower. @param {Status} status @param {string} name */
function ofPeers(status, name) {
  const leader = metricsOf(status, status.leader);
  return ofEach(status, ({ id }) => leader[`${name}{peer="${id}"}`]);
}

/** The increase per second of a counter; null if unknown, or if the counter was reset. */
const rateOf = (
  /** @type {number | null | undefined} */ now,
  /** @type {number | null | undefined} */ then,
  /** @type {number} */ seconds,
) => (now == null || then == null || now < then || seconds <= 0 ? null : (now - then) / seconds);

/**
 * The increase per second of a counter for Redis clients, summed over all labels, for each node with a port for them.
 *
 * @param {string} name
 * @returns {Figure["read"]}
 */
function ofRedis(name) {
  const total = (/** @type {Record<string, number>} */ metrics) =>
    metrics.tfraft_resp_connections === undefined
      ? null
      : Object.entries(metrics).reduce((sum, [key, value]) => sum + (key.startsWith(`${name}{`) ? value : 0), 0);
  return (status, before, seconds) =>
    ofEach(status, ({ id, metrics }) => rateOf(total(metrics ?? {}), total(metricsOf(before, id)), seconds));
}

/** The lag of each follower in seconds. @returns {Figure["read"]} */
function lagInTime() {
  const lag = new Lag();
  let at = 0;
  return ({ nodes, leader }, _, seconds) => {
    const status = nodes.find(({ id }) => id === leader)?.status;
    if (!leader || !status) return ofEach({ nodes }, () => null);
    lag.take((at += seconds), leader, status.last_index);
    const peers = new Map(status.peers.map((peer) => [peer.server_id, lag.since(peer.match_index)]));
    return ofEach({ nodes }, ({ id }) => peers.get(id));
  };
}

/** @type {Figure[]} */
export const CHARTS = [
  {
    title: "Commits per second",
    shown: formatCount,
    read: (status, before, seconds) => {
      const entries = highest(status, "tfraft_commit_index") - highest(before, "tfraft_commit_index");
      return { commands: rateOf(commandsSince(status, before), 0, seconds), entries: rateOf(entries, 0, seconds) };
    },
  },
  {
    title: "From the leader's log to a majority",
    shown: formatDuration,
    read: (status, before) => {
      const [now, then] = [status, before].map((one) => metricsOf(one, status.leader));
      const at = (/** @type {number} */ part) => percentile(now, then, "tfraft_commit_duration_seconds", part);
      return { p50: at(0.5), p99: at(0.99) };
    },
  },
  {
    title: "Replication lag, in entries",
    shown: formatCount,
    read: (status) => ofPeers(status, "tfraft_peer_match_lag_entries"),
  },
  {
    title: "Replication lag, in time",
    shown: (seconds) => (seconds ? formatDuration(seconds) : "none"),
    read: lagInTime(),
  },
  {
    title: "Answers of the followers",
    shown: formatDuration,
    read: (status) => ofPeers(status, "tfraft_peer_rtt_seconds"),
  },
  {
    title: "Disk sync, 99th percentile",
    shown: formatDuration,
    read: (status, before) =>
      ofEach(status, ({ id, metrics }) =>
        percentile(metrics ?? {}, metricsOf(before, id), "tfraft_wal_fsync_duration_seconds", 0.99),
      ),
  },
  {
    title: "Leader changes",
    shown: formatCount,
    read: (status) => ({ "": highest(status, "tfraft_leader_changes_total") }),
  },
  { title: "Keys", shown: formatCount, read: (status) => ({ "": highest(status, "tfraft_store_keys") }) },
  {
    title: "Redis clients",
    shown: formatCount,
    read: (status) => ofEach(status, ({ metrics }) => metrics?.tfraft_resp_connections),
  },
  { title: "Redis requests per second", shown: formatCount, read: ofRedis("tfraft_resp_commands_total") },
  { title: "Errors to Redis clients per second", shown: formatCount, read: ofRedis("tfraft_resp_errors_total") },
  { title: "Sessions", shown: formatCount, read: (status) => ({ "": highest(status, "tfraft_sessions") }) },
  {
    title: "Log on disk",
    shown: formatBytes,
    read: (status) => ofEach(status, ({ metrics }) => metrics?.tfraft_wal_size_bytes),
  },
  {
    title: "Memory",
    shown: formatBytes,
    read: (status) => ofEach(status, ({ metrics }) => metrics?.tfraft_process_resident_memory_bytes),
  },
];
