/** Computes whether the running and connected nodes have a majority.
 *
 * @import {Network} from "./types.js"
 */

/**
 * @typedef {object} QuorumState
 * @property {string[]} voters
 * @property {string[]} old_voters  Empty except in a joint configuration, which needs a majority of both.
 * @property {string[]} running
 * @property {Network} network
 */

/** The smallest majority of `count`. @param {number} count */
export function majority(count) {
  return Math.floor(count / 2) + 1;
}

/**
 * Whether the messages of one node reach another.
 *
 * @param {Network} network
 * @param {string} sender
 * @param {string} receiver
 */
export function canReach({ groups = [], cuts = [] }, sender, receiver) {
  // Nodes that are in no group form another one.
  const side = (/** @type {string} */ id) => groups.findIndex((group) => group.includes(id));
  return side(sender) === side(receiver) && !cuts.some(([from, to]) => from === sender && to === receiver);
}

/** Whether messages pass between two nodes in both directions. @param {Network} network @param {string} one @param {string} other */
export function areLinked(network, one, other) {
  return one === other || (canReach(network, one, other) && canReach(network, other, one));
}

/** Whether there is any simulated fault. @param {Network} network */
export function isFaulty(network) {
  return Object.values(network).some((faults) => Object.keys(faults).length > 0);
}

/**
 * The largest set of running voters that one of them can reach, as a leader would need.
 *
 * @param {QuorumState} quorumState
 * @returns {string[]}
 */
export function bestReach({ voters, old_voters, running, network }) {
  const all = [...new Set([...voters, ...old_voters])].filter((id) => running.includes(id));
  const reaches = all.map((id) => all.filter((other) => areLinked(network, id, other)));
  return reaches.reduce((best, reach) => (reach.length > best.length ? reach : best), []);
}

/** Whether a leader could commit entries. @param {QuorumState} quorumState */
export function hasQuorum(quorumState) {
  const { voters, old_voters, running, network } = quorumState;
  const members = [voters, old_voters].filter((set) => set.length);
  return running.some(
    (id) =>
      members.some((set) => set.includes(id)) &&
      members.every((set) => {
        const heard = set.filter((other) => running.includes(other) && areLinked(network, id, other));
        return heard.length >= majority(set.length);
      }),
  );
}
