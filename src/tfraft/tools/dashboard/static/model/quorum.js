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

/**
 * The groups of a partition after it was divided further into `sides`. Nodes that were separated stay so.
 *
 * @param {Network} network
 * @param {string[][]} sides
 */
export function dividedGroups({ groups = [] }, sides) {
  // Nodes that are in no group form another one.
  const [grouped, listed] = [groups.flat(), sides.flat()];
  const kept = groups.map((group) => group.filter((id) => !listed.includes(id)));
  const divided = sides.flatMap((side) => [
    ...groups.map((group) => side.filter((id) => group.includes(id))),
    side.filter((id) => !grouped.includes(id)),
  ]);
  return [...kept, ...divided].filter((group) => group.length);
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

/** Whether one of the `candidates` could commit entries as the leader. @param {QuorumState} quorumState */
export function hasQuorum(quorumState, candidates = quorumState.running) {
  const { voters, old_voters, running, network } = quorumState;
  const members = [voters, old_voters].filter((set) => set.length);
  return running.some(
    (id) =>
      candidates.includes(id) &&
      members.some((set) => set.includes(id)) &&
      members.every((set) => {
        const heard = set.filter((other) => running.includes(other) && areLinked(network, id, other));
        return heard.length >= majority(set.length);
      }),
  );
}

/** The last result of `toleratedLosses`. It is needed for each frame, and tries thousands of cases for 15 voters. */
let known = { state: "", count: 0 };

/**
 * How many of the running nodes can fail, whichever they are, so that the others can elect a leader with a quorum.
 *
 * @param {QuorumState} quorumState
 * @param {string | null} leader
 */
export function toleratedLosses(quorumState, leader) {
  const state = JSON.stringify([quorumState, leader]);
  if (state !== known.state) {
    const { running, network } = quorumState;
    // A node that is cut off from the leader misses entries, so the others would not vote for it (§3.6.1).
    const candidates = running.filter((id) => areLinked(network, id, leader ?? id));
    let count = 0;
    while (count < running.length && survivesAny(quorumState, candidates, count + 1)) count += 1;
    known = { state, count };
  }
  return known.count;
}

/**
 * Whether a quorum remains after the loss of any `count` running nodes, of those at the position `from` or later.
 *
 * @param {QuorumState} quorumState
 * @param {string[]} candidates  The nodes that could be elected.
 * @param {number} count
 * @returns {boolean}
 */
function survivesAny(quorumState, candidates, count, from = 0) {
  if (!count) return hasQuorum(quorumState, candidates);
  const { running } = quorumState;
  return running.slice(from).every((lost, row) => {
    const left = { ...quorumState, running: running.filter((id) => id !== lost) };
    return survivesAny(left, candidates, count - 1, from + row);
  });
}
