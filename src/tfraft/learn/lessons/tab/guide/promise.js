/** The promise that the bug of a lesson breaks, see `Stage.promise` in `stage.py`.
 *
 * @import {Node, TraceEvent} from "../../model/types.js"
 * @import {Scene} from "../../view/scene.js"
 */

import { entryAt } from "../../model/world.js";

/** @typedef {{text: string, outcome: string, index: number, term: number}} Promised  The index is 0 unless it is about an entry. */

/** The promise that has been made up to this picture, if any. @param {Scene} scene */
export function promiseIn({ history, count, isLocked }) {
  if (!isLocked || history.header.source === "live") return undefined;
  /** @type {{event: TraceEvent & {promise?: Promised}}[]} */
  const moments = history.moments.slice(0, count);
  return moments.findLast(({ event }) => event.promise)?.event.promise;
}

/** Whether a server has the promised entry, or lacks it although it had it or leads a later term. @param {Node} node @param {Promised} promise */
export function fateOn(node, { index, term }) {
  if (entryAt(node, index)?.term === term) return "kept";
  const hadIt = node.lost.some((entry) => entry.index === index && entry.term === term);
  return hadIt || (node.role === "leader" && node.term > term) ? "lost" : null;
}
