/** Describes what has become of a log entry.
 *
 * @import {Moment, World} from "../model/types.js"
 */

import { entryAt } from "../model/world.js";
import { shows } from "./nodes.js";

const COMMITTED =
  "It is committed: it is on the disks of a majority, every later leader will have it, and it never changes.";

/**
 * The fate of an entry at one moment, and the section that explains it.
 *
 * @param {World} world
 * @param {Moment[]} moments  The events up to this moment.
 * @param {number} index
 * @param {number} term
 * @returns {[string, string]}
 */
export function describeEntry(world, moments, index, term) {
  const nodes = Object.values(world.nodes).filter((node) => !node.removed);
  const isStored = nodes.some((node) => entryAt(node, index)?.term === term);
  const wasOverwritten = nodes.some((node) => node.lost.some((lost) => lost.index === index && lost.term === term));
  const witness = nodes.find((node) => node.commit >= index && entryAt(node, index));
  const committedTerm = witness ? entryAt(witness, index)?.term : termCommittedIn(moments, index);
  if (committedTerm === term) return [COMMITTED, "§3.6"];
  if (committedTerm !== undefined) {
    const fate = isStored ? "it will be overwritten wherever it remains" : "it was overwritten everywhere";
    return [`Another entry is committed at this index, so this one never will be: ${fate}.`, "§3.5"];
  }
  if (nodes.some((node) => node.commit >= index || (node.role !== "down" && !shows(node, "log"))))
    return ["The page does not know what the logs have at this index at this moment.", ""];
  if (isStored)
    return ["It is stored, but not known to be committed: it may still be overwritten by a later leader.", "§3.6.2"];
  if (wasOverwritten) return ["It was overwritten everywhere, and was never committed.", "§3.5"];
  return ["It does not exist yet.", ""];
}

/**
 * The term of the entry that was committed at `index`, if these events show one. The logs may no longer tell: a
 * snapshot replaces entries, and a node forgets its commit index when it restarts.
 *
 * @param {Moment[]} moments
 * @param {number} index
 */
function termCommittedIn(moments, index) {
  /** The term that each node has at this index. @type {Map<string | undefined, number | undefined>} */
  const terms = new Map();
  for (const { event } of moments) {
    const { node, log, state } = event;
    if (log && log.from <= index) terms.set(node, log.terms[index - log.from]);
    // The snapshot of a leader may have another entry there.
    if ((state?.first ?? 0) > index) terms.delete(node);
    if ((state?.commit ?? 0) >= index && terms.get(node) !== undefined) return terms.get(node);
  }
  return undefined;
}
