/** Finds the four moments of a write in the history: request, acknowledgement, commit and reply.
 *
 * @import {History} from "../../model/history.js"
 * @import {Node} from "../../model/types.js"
 * @import {Stop} from "./steps.js"
 */

import { MOMENT_S } from "../../view/command_line.js";

/**
 * @typedef {object} Write
 * @property {string} command
 * @property {string} slow  The follower that gets the entry only after the reply, which shows that a majority is enough.
 * @property {[string, string, string, string]} sentences  One for each moment.
 */

/**
 * The stops of a write that has been committed.
 *
 * @param {History} history
 * @param {Write} write
 * @returns {Stop[]}
 */
export function stopsOfWrite(history, { command, sentences }) {
  const entryOf = (/** @type {Node} */ node) => node.log.findLast((entry) => entry.command === command);
  /** The first moment after which its own node meets the condition. @param {(node: Node) => unknown} condition */
  const first = (condition) => {
    const found = history.moments.find(({ event }, row) => event.node && condition(nodeAfter(history, row)));
    if (!found) throw new Error(`the picture does not show ${command}`);
    return { at: found.at, id: found.event.node ?? "" };
  };
  const request = first(entryOf);
  const stored = first((node) => node.id !== request.id && entryOf(node));
  const commit = first((node) => node.applied >= (entryOf(node)?.index ?? Infinity));
  const times = [request.at, (stored.at + commit.at) / 2, commit.at, commit.at + 2 * MOMENT_S];
  return sentences.map((text, row) => ({ at: times[row], text }));
}

/** @param {History} history @param {number} row */
const nodeAfter = (history, row) => history.world(row + 1).nodes[history.moments[row].event.node ?? ""];
