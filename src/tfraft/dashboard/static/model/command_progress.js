/** Tracks a command through the logs: its entry, the nodes that have it, and whether it is committed.
 *
 * @import {Entry, Node} from "./types.js"
 */

import { entryAt } from "./world.js";

/** Tracks a command from the time it is sent. */
export class CommandProgress {
  /** @type {Entry | null} */
  entry = null;
  isCommitted = false;
  /** The nodes that have the entry. @type {string[]} */
  holders = [];
  #text;
  #after;
  /** Earlier entries that may still be overwritten. */
  #older;

  /** @param {string[]} words @param {Node[]} nodes  The state when it is sent. */
  constructor(words, nodes) {
    this.#text = words.join(" ");
    this.#after = Math.max(0, ...nodes.map((node) => node.commit));
    this.#older = new Set(nodes.flatMap((node) => node.log.filter(({ index }) => index > this.#after).map(nameOf)));
  }

  /** Update the status. A committed entry stays committed. @param {Node[]} nodes */
  update(nodes) {
    if (!this.isCommitted) this.#find(nodes);
    const { entry, isCommitted } = this;
    const has = (/** @type {Node} */ node) =>
      entry && (entryAt(node, entry.index)?.term === entry.term || (isCommitted && node.commit >= entry.index));
    this.holders = nodes.filter(has).map(({ id }) => id);
  }

  /**
   * Find the entry. A write whose entry was overwritten is sent again and gets another one; the latest counts, until
   * one is committed.
   *
   * @param {Node[]} nodes
   */
  #find(nodes) {
    const found = nodes.flatMap(({ log, commit }) =>
      log.filter((entry) => this.#isIt(entry)).map((entry) => ({ entry, isCommitted: entry.index <= commit })),
    );
    found.sort((one, other) => one.entry.term - other.entry.term || one.entry.index - other.entry.index);
    const best = found.find(({ isCommitted }) => isCommitted) ?? found[found.length - 1];
    this.entry = best?.entry ?? this.entry;
    this.isCommitted = Boolean(best?.isCommitted);
  }

  /** @param {Entry} entry */
  #isIt(entry) {
    if (entry.index <= this.#after || !entry.command || this.#older.has(nameOf(entry))) return false;
    const said = wordsOf(entry.command.replace(/…$/, "")).join(" ");
    // Long commands are shortened in the trace.
    return entry.command.endsWith("…") ? this.#text.startsWith(said) : this.#text === said;
  }
}

/** @param {Entry} entry */
function nameOf({ index, term }) {
  return `${index} of ${term}`;
}

/**
 * Split a command line into words. Quotes group words, and a backslash escapes the next character.
 *
 * @param {string} line
 * @returns {string[]}
 */
export function wordsOf(line) {
  const words = line.match(/(?:"(?:\\.|[^"\\])*"?|'[^']*'?|\\.|[^\s"'\\])+/g) ?? [];
  return words.map((word) =>
    word.replace(
      /"((?:\\.|[^"\\])*)"?|'([^']*)'?|\\(.)/g,
      (_, double, single, escaped) => double?.replace(/\\(.)/g, "$1") ?? single ?? escaped,
    ),
  );
}

/**
 * The command that a line stands for. As at the prompt, `HSET hash field:value …` has pairs with colons.
 *
 * @param {string} line
 * @returns {string[]}
 */
export function commandOf(line) {
  const words = wordsOf(line);
  const pairs = words.slice(2);
  if (words[0]?.toUpperCase() !== "HSET" || !pairs.every((pair) => pair.includes(":"))) return words;
  return [...words.slice(0, 2), ...pairs.flatMap((pair) => pair.split(/:(.*)/s, 2))];
}

/** Matches name:Ada, but not a value that has its own colon: a URL, an address, a time, a Windows path or JSON. */
const PLAIN_PAIR = /^(?!localhost:|mailto:|tel:|urn:)[a-zA-Z_\x80-\uffff][\w\x80-\uffff -]*:(?!\/\/|\\|:)/;

/**
 * How a valid HSET was read, if the user may have meant its other form. The prompt has the same rules in `hset_note`.
 *
 * @param {string} line
 */
export function hsetNote(line) {
  const [name, , ...args] = wordsOf(line);
  if (name?.toUpperCase() !== "HSET" || args.length % 2) return "";
  const isSplit = args.every((word) => word.includes(":"));
  const repeatsAField = new Set(args.map((word) => word.split(":")[0])).size < args.length;
  const assignment = (/** @type {string[]} */ pair) => pair.map((word) => JSON.stringify(word)).join(" = ");
  for (let at = 0; at < args.length; at += 2) {
    const [first, second] = args.slice(at, at + 2);
    if (!isSplit && first.includes(":"))
      return `Read as field ${assignment([first, second])}. Quote a field:value pair with spaces.`;
    if (isSplit && (repeatsAField || !PLAIN_PAIR.test(second))) {
      const fields = [first, second].map((word) => assignment(word.split(/:(.*)/s, 2)));
      return `Read as fields ${fields.join(", ")}. HMSET does not split at colons.`;
    }
  }
  return "";
}
