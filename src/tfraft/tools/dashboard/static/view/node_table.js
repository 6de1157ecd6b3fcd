/** The table of nodes, with the most important values for operators.
 *
 * @import {NodeInfo, Status} from "../server/status.js"
 */

import { caughtUp } from "../model/statistics.js";
import { formatBytes, formatDuration, hueOf } from "../text/format.js";
import { make } from "./dom.js";

export const NODE_COLUMNS = [
  "node",
  "role",
  "term",
  "log",
  "committed",
  "applied",
  "lag",
  "last heard",
  "snapshot",
  "address",
  "Redis",
];

/**
 * Fill `row` with the values of `node`.
 *
 * @param {HTMLTableRowElement} row
 * @param {NodeInfo} node
 * @param {Status} cluster
 */
export function nodeRow(row, node, cluster) {
  const { id, status } = node;
  const leader = cluster.nodes.find((one) => one.id === cluster.leader)?.status;
  const peer = leader?.peers.find((one) => one.server_id === id);
  const values = [
    id,
    status
      ? `${id === cluster.leader ? "★ " : ""}${status.role}`
      : `${node.state}${node.detail ? `: ${node.detail}` : ""}`,
    status && make("span", { class: "badge", "data-hue": hueOf(status.current_term) }, String(status.current_term)),
    status && `${status.first_index}–${status.last_index}`,
    status?.commit_index,
    status?.last_applied,
    peer && leader ? lagOf(leader, peer) : "–",
    peer?.heard_s == null ? "–" : `${formatDuration(peer.heard_s)} ago`,
    status ? snapshotOf(status, peer) : "–",
    node.address,
    node.redis || "–",
  ];
  row.replaceChildren(
    ...values.map((value) => make("td", {}, value instanceof Element ? value : String(value ?? "–"))),
  );
}

/**
 * The number of missing entries, with a progress bar while a server catches up before it gets a vote.
 *
 * @param {import("../server/status.js").NodeStatus} leader
 * @param {import("../server/status.js").Peer} peer
 */
function lagOf(leader, peer) {
  const text = `${Math.max(0, leader.last_index - peer.match_index)} entries`;
  const part = caughtUp(leader, peer);
  if (!part) return text;
  const title = `${peer.server_id} has ${part.has} of ${part.of} entries of the leader's log`;
  return make("span", {}, make("progress", { max: part.of, value: part.has, title, "aria-label": title }), ` ${text}`);
}

/**
 * The latest snapshot, or the progress of one that is being received.
 *
 * @param {import("../server/status.js").NodeStatus} status
 * @param {import("../server/status.js").Peer | undefined} peer
 */
function snapshotOf(status, peer) {
  if (peer?.snapshot_bytes && peer.snapshot_sent < peer.snapshot_bytes) {
    return make("progress", {
      max: peer.snapshot_bytes,
      value: peer.snapshot_sent,
      title: `${formatBytes(peer.snapshot_sent)} of ${formatBytes(peer.snapshot_bytes)}`,
    });
  }
  return status.snapshot_index ? `through ${status.snapshot_index}, ${formatBytes(status.snapshot_bytes)}` : "–";
}
