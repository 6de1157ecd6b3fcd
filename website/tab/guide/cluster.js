/** What the steps of the introduction and of the lessons see of the cluster: the state in the picture.
 *
 * @import {Node} from "../../model/types.js"
 * @import {Scene} from "../../view/scene.js"
 */

import { areLinked, hasQuorum, isFaulty, majority } from "../../model/quorum.js";
import { leaderOf } from "../../model/world.js";
import { quorumStateOf } from "../../view/scene.js";

/**
 * @typedef {object} Cluster
 * @property {string | null} leader  Null if it does not reach a majority.
 * @property {number} term  The highest one.
 * @property {string[]} voters
 * @property {string[]} running
 * @property {string[]} away  Voters that do not run.
 * @property {string[]} paused  Those of them that are only paused.
 * @property {boolean} hasQuorum  Whether a majority runs and is connected.
 * @property {boolean} isWhole  Whether all voters run, there is a leader, and no fault is simulated.
 * @property {number} writes  The number of committed commands in the log.
 * @property {number} noOps  The number of committed entries without a command.
 * @property {boolean} isWaiting  Whether a command that the reader sent has no answer yet.
 * @property {Record<string, Node>} nodes
 * @property {Record<string, number>} snapshots  The last index in the snapshot of each server.
 */

const COMMAND = 0;
const NO_OP = 1;

/** @param {Scene} scene @param {boolean} isWaiting @returns {Cluster} */
export function clusterOf(scene, isWaiting) {
  const quorumState = quorumStateOf(scene);
  const { voters, running, network } = quorumState;
  const nodes = Object.values(scene.world.nodes);
  const claimant = leaderOf(scene.world)?.id ?? "";
  const reached = voters.filter((id) => running.includes(id) && areLinked(network, id, claimant));
  const leader = running.includes(claimant) && reached.length >= majority(voters.length) ? claimant : null;
  const committed = (/** @type {number} */ kind) =>
    Math.max(
      ...nodes.map(({ log, commit }) => log.filter((entry) => entry.kind === kind && entry.index <= commit).length),
    );
  return {
    leader,
    term: Math.max(...nodes.map(({ term }) => term)),
    voters,
    running,
    away: voters.filter((id) => !running.includes(id)),
    paused: scene.status?.nodes.filter(({ state }) => state === "paused").map(({ id }) => id) ?? [],
    hasQuorum: hasQuorum(quorumState),
    isWhole: leader !== null && !isFaulty(network) && voters.every((id) => running.includes(id)),
    writes: committed(COMMAND),
    noOps: committed(NO_OP),
    isWaiting,
    nodes: scene.world.nodes,
    snapshots: Object.fromEntries(scene.status?.nodes.map(({ id, status }) => [id, status?.snapshot_index ?? 0]) ?? []),
  };
}
