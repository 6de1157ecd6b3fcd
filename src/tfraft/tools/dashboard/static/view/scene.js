/** The data for each frame of the page: the state of the cluster at one moment, and the selection.
 *
 * @import {History} from "../model/history.js"
 * @import {Network, Node, TrackedMessage, World} from "../model/types.js"
 * @import {Player} from "../model/player.js"
 * @import {Status} from "../server/status.js"
 *
 * @typedef {{kind: "node", id: string}
 *   | {kind: "message", message: TrackedMessage}
 *   | {kind: "entry", node: string, index: number, term: number}} Selection
 *
 * @typedef {{index: number, term: number, error: string}} Refusal  An entry whose command the store has refused.
 *
 * @typedef {object} Layout
 * @property {string[]} voters
 * @property {string[]} running
 * @property {Network} network
 *
 * @typedef {object} Scene
 * @property {History} history
 * @property {Player} player
 * @property {number} count  The number of events up to this moment.
 * @property {World} world  The state after these events.
 * @property {number} t  The time in the cluster.
 * @property {string[]} ids  The nodes, in order.
 * @property {Network} network
 * @property {Status | null} status  The latest status of a live cluster; null for a recording.
 * @property {boolean} hasServer  Whether the page belongs to a running cluster, even if it shows something else.
 * @property {boolean} present  Whether this is the current state of a live cluster.
 * @property {boolean} isLocked  Whether the user cannot change the cluster now.
 * @property {boolean} [hasEvents]  Whether the events of a live cluster are coming. Some roles never get them.
 * @property {boolean} [hasEnded]  Whether the cluster was a fork that no longer exists.
 * @property {Refusal[]} [refusals]  Only for commands of this page: a trace has no replies.
 * @property {Selection | null} selection
 * @property {(selection: Selection | null) => void} select
 */

import { leaderOf, membersIn } from "../model/world.js";

/** The voters, the running nodes and the network at this moment. @param {Scene} scene @returns {Layout} */
export function layoutOf({ ids, world, network, status, present }) {
  const nodes = ids.map((id) => world.nodes[id]).filter((node) => node !== undefined);
  const latest = leaderOf(world) ?? nodes.reduce((best, node) => (node.term > best.term ? node : best), nodes[0]);
  const states = new Map(present ? status?.nodes.map((node) => [node.id, node.state]) : []);
  const running = nodes.filter((node) =>
    states.has(node.id) ? states.get(node.id) === "running" : node.role !== "down" && !node.paused,
  );
  return {
    // Until a configuration is known, all nodes are treated as voters.
    voters: latest?.voters.length ? latest.voters : ids,
    running: running.map((node) => node.id),
    network,
  };
}

/**
 * The state of a node. Whether it is paused is taken from the status, because the page may have been opened later.
 * Only a live cluster reports removals, so a node that is down also counts as removed if the configuration lacks it.
 *
 * @param {Scene} scene
 * @param {string} id
 * @returns {Node | undefined}
 */
export function nodeIn({ world, status, present }, id) {
  const node = world.nodes[id];
  if (node?.role === "down") {
    const members = membersIn(world);
    return { ...node, paused: false, removed: node.removed || (members.length > 0 && !members.includes(id)) };
  }
  const about = present ? status?.nodes.find((one) => one.id === id) : undefined;
  return node && about ? { ...node, paused: about.state === "paused" } : node;
}

/** The error with which the store has refused an entry, if any. @param {Scene} scene @param {number} index @param {number} [term] */
export function refusalOf({ refusals }, index, term) {
  return refusals?.find((one) => one.index === index && one.term === term)?.error;
}
