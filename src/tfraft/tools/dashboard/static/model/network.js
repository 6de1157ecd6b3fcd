/** Reads the simulated faults of the network. Whether they leave a quorum is decided only in clusters/health.py.
 *
 * @import {Network} from "./types.js"
 */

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
