/** Follows a command through the logs: its entry, the nodes that have it, and whether it is committed.
 *
 * The server says which entries a command has made, in events with the command's tag. The text of an entry is no proof:
 * a command that has timed out looks like its repetition.
 *
 * @import {History} from "./history.js"
 * @import {Node} from "./types.js"
 *
 * @typedef {{index: number, term: number}} Position  The term is 0 if no log that the page has shows it.
 */

import { byName } from "../text/format.js";
import { entryAt, leaderOf } from "./world.js";

/** The state of one command in the picture. */
export class CommandProgress {
  /** @type {Position | null} */
  entry = null;
  isCommitted = false;
  /** The nodes that have the entry. @type {string[]} */
  holders = [];
  /** Whether the picture has shown all that led to the answer. */
  mayShowAnswer = false;
  /** The entry that has executed the command, according to its answer. @type {Position | null} */
  #executed = null;

  /** @param {string} tag */
  constructor(tag) {
    this.tag = tag;
  }

  /** Update the state for the picture at `at`. A committed entry stays committed. @param {History} history @param {number} at */
  update(history, at) {
    const world = history.world(history.countAt(at));
    const nodes = Object.values(world.nodes);
    const tagged = history.byTag.get(this.tag) ?? [];
    const answer = tagged.find(({ event }) => event.action === "CommandAnswer");
    const index = answer?.event.index;
    if (index && !this.#executed?.term) this.#executed = { index, term: committedTerm(history, index) };

    // A write whose entry was overwritten is sent again, and gets another one.
    const made = tagged.flatMap(({ event: { index, term } }) => (index && term ? [{ index, term }] : []));
    if (this.#executed) made.push(this.#executed);
    const isCommittedAt = (/** @type {Node} */ node, /** @type {Position} */ entry) =>
      node.commit >= entry.index && (entry === this.#executed || has(node, entry));
    const committed = made.find((entry) => nodes.some((node) => isCommittedAt(node, entry)));
    const stored = made.findLast((entry) => nodes.some((node) => has(node, entry)));
    if (!this.isCommitted) this.entry = committed ?? stored ?? this.entry;
    this.isCommitted ||= Boolean(committed);

    const { entry, isCommitted } = this;
    const isHolder = (/** @type {Node} */ node) =>
      entry && (has(node, entry) || (isCommitted && node.commit >= entry.index));
    this.holders = nodes
      .filter(isHolder)
      .map(({ id }) => id)
      .sort(byName);

    const isApplied = isCommitted && nodes.some(({ applied }) => applied >= (entry?.index ?? 0));
    // A leader that crashes just after its answer may never report the commit.
    const awaitsCommit = Boolean(this.#executed && leaderOf(world));
    this.mayShowAnswer = isApplied || (answer !== undefined && answer.at <= at && !awaitsCommit);
  }
}

/** @param {Node} node @param {Position} entry */
function has(node, { index, term }) {
  return entryAt(node, index)?.term === term;
}

/** The term of the committed entry at this index, or 0. @param {History} history @param {number} index */
function committedTerm({ latest }, index) {
  const node = Object.values(latest.nodes).find((node) => node.commit >= index && entryAt(node, index));
  return (node && entryAt(node, index)?.term) ?? 0;
}
