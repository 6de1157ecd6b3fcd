/** What the introduction and the lessons see of the cluster: the state in the picture.
 *
 * @import {Node, World} from "../../model/types.js"
 * @import {NodeInfo} from "../../server/status.js"
 * @import {Scene} from "../../view/scene.js"
 */

import { areLinked } from "../../model/network.js";
import { leaderOf } from "../../model/world.js";
import { layoutOf } from "../../view/scene.js";

/**
 * @typedef {object} Cluster
 * @property {string} leader  Empty if there is none, or if it does not reach a majority.
 * @property {number} term  The highest one.
 * @property {string[]} voters
 * @property {string[]} running
 * @property {string[]} followers  The running voters except the leader.
 * @property {string[]} down  The voters that do not run.
 * @property {boolean} hasQuorum  Whether a majority runs and is connected.
 * @property {number} committed  The highest commit index that any server has had.
 * @property {boolean} isSettled  Whether there is a leader, and all servers that it reaches have applied its whole log.
 * @property {boolean} isLeaderless  Whether no server considers itself the leader.
 * @property {boolean} isElecting  Whether a server is a candidate.
 * @property {Record<string, Node>} nodes
 * @property {number} t  The time of the latest event in the picture.
 */

/** @param {Scene} scene @param {number} committed  As known so far: a server forgets its commit index in a crash. @returns {Cluster} */
export function clusterOf(scene, committed) {
  const layout = layoutOf(scene);
  const { network } = layout;
  const { nodes, t } = scene.world;
  const claimant = leaderOf(scene.world);
  // Any other server may have missed a change of the members.
  const voters = claimant ? layout.voters : scene.ids;
  const running = voters.filter((id) => nodes[id] && nodes[id].role !== "down" && !nodes[id].paused);
  const reachedBy = (/** @type {string} */ one) => running.filter((other) => areLinked(network, one, other));
  const reached = reachedBy(claimant?.id ?? "");
  const leader = claimant && isEnough(reached, claimant.to_commit) ? claimant : null;
  const isUpToDate = (/** @type {string} */ id) => nodes[id].term === leader?.term && nodes[id].applied === leader.last;
  return {
    leader: leader?.id ?? "",
    term: Math.max(...Object.values(nodes).map(({ term }) => term)),
    voters,
    running,
    followers: running.filter((id) => id !== leader?.id),
    down: voters.filter((id) => !running.includes(id)),
    hasQuorum: running.some((id) => isEnough(reachedBy(id), (claimant ?? nodes[id]).to_elect)),
    committed: Math.max(committed, ...Object.values(nodes).map(({ commit }) => commit)),
    isSettled: leader !== null && reached.every(isUpToDate),
    isLeaderless: !claimant,
    isElecting: running.some((id) => nodes[id].role === "candidate"),
    nodes,
    t,
  };
}

/** Whether these servers are as many as the core has reported that it needs. @param {string[]} servers @param {number[]} [sizes] */
function isEnough(servers, sizes = []) {
  return sizes.length > 0 && sizes.every((size) => servers.length >= size);
}

/** Whether `world` has the state that a server reports. @param {World} world @param {NodeInfo} server */
export function agreesWith(world, { id, status }) {
  const node = world.nodes[id];
  if (!status) return node?.role === "down";
  return (
    node?.role === status.role &&
    node.term === status.current_term &&
    node.first === status.first_index &&
    node.last === status.last_index &&
    node.commit === status.commit_index &&
    node.applied === status.last_applied
  );
}
