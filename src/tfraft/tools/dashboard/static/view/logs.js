/** The logs of all nodes, with a column for each index. Colour and number show the term.
 *
 * Filled cells are committed, underlined ones applied, striped ones only stored. A letter marks the entries that are
 * not commands.
 *
 * @import {Node} from "../model/types.js"
 * @import {Scene} from "./scene.js"
 */

import { entryAt, leaderOf } from "../model/world.js";
import { hueOf } from "../text/format.js";
import { shows } from "../text/nodes.js";
import { arrange, change, make, write } from "./dom.js";
import { refusalOf } from "./scene.js";

const CELL_PX = 34;
/** Minimum time between updates; faster ones would be unreadable. */
const EVERY_MS = 80;
const NAME_PX = 58;
export const KINDS = ["", "no-op", "members", "session"];

/** The place for the letter of a cell's kind. The style writes the letter, so the text of a cell is only its term. */
export const kindMark = () => make("span", { class: "kind", "aria-hidden": "true" });

/** Shows the last entries that fit, or those at the position that was scrolled to. */
export class LogView {
  #grid = make("div", { class: "log-grid", role: "grid", "aria-label": "Entries by node and index" });
  #columns = 12;
  /** The last index displayed; null to follow the end. @type {number | null} */
  #until = null;
  /** The index whose column is marked. @type {number | null} */
  #marked = null;
  /** Whether that column is kept in the middle, which ends when the user scrolls. */
  #isCentred = false;
  #last = 1;
  #end = 1;
  #shown = "";
  #next = 0;
  /** @type {unknown} */
  #world = null;

  /** @param {HTMLElement} place */
  constructor(place) {
    this.older = make(
      "button",
      { type: "button", class: "quiet", "aria-label": "Older entries", click: () => this.#scroll(-1) },
      "‹",
    );
    this.newer = make(
      "button",
      { type: "button", class: "quiet", "aria-label": "Newer entries", click: () => this.#scroll(1) },
      "›",
    );
    place.append(
      make(
        "header",
        {},
        make("h2", {}, "logs"),
        make(
          "p",
          { class: "legend" },
          make("span", { class: "cell key", "data-hue": 1, "data-state": "applied" }, "2"),
          "applied ",
          make("span", { class: "cell key", "data-hue": 1, "data-state": "committed" }, "2"),
          "committed ",
          make("span", { class: "cell key", "data-hue": 1, "data-state": "stored" }, "2"),
          "stored ",
          make(
            "span",
            { class: "unbroken" },
            make("span", { class: "cell key", "data-state": "snapshot" }),
            "in a snapshot",
          ),
          " ",
          make("span", { class: "unbroken" }, make("span", { class: "match-key" }), "acknowledged to the leader"),
          " · number and colour: term · N no-op, S session, C configuration",
        ),
        this.older,
        this.newer,
      ),
      this.#grid,
    );
    this.#grid.addEventListener("keydown", walk);
    new ResizeObserver(([{ contentRect }]) => {
      this.#columns = Math.max(4, Math.floor((contentRect.width - NAME_PX) / CELL_PX));
      this.#shown = "";
    }).observe(this.#grid);
  }

  /** Mark the column of an index, and scroll to it. With null, follow the end again. @param {number | null} index */
  mark(index) {
    this.#marked = index;
    this.#isCentred = index !== null;
    this.#until = null;
    this.#shown = "";
  }

  /** @param {Scene} scene */
  show(scene) {
    const { ids, world, selection } = scene;
    if (this.#isCentred && this.#marked !== null)
      this.#until = Math.max(this.#columns, this.#marked + Math.floor(this.#columns / 2));
    const looks = JSON.stringify([
      ids,
      this.#columns,
      this.#until,
      scene.refusals?.at(-1),
      selection?.kind === "entry" && selection,
    ]);
    const isFresh = performance.now() < this.#next;
    if (isFresh || (world === this.#world && looks === this.#shown)) return;
    this.#next = performance.now() + EVERY_MS;
    this.#world = world;
    this.#shown = looks;
    const end = Math.max(1, ...ids.map((id) => world.nodes[id]?.last ?? 0));
    this.#end = end;
    this.#last = Math.min(this.#until ?? end, end);
    const from = Math.max(1, this.#last - this.#columns + 1);
    change(this.older, "disabled", from === 1);
    change(this.newer, "disabled", this.#until === null || this.#until >= end);
    this.#grid.style.setProperty("--columns", String(this.#columns));
    change(this.#grid, "data-many", ids.length > 7);
    const leader = leaderOf(world);
    const indexes = Array.from({ length: this.#columns }, (_, row) => from + row);
    arrange(
      this.#grid,
      ["", ...ids],
      (id) => id,
      (id) => created(id, scene),
      (row, id) => {
        if (!id) numberColumns(row, indexes, end, this.#marked);
        else fill(row, id, indexes, end, leader, scene);
      },
    );
  }

  /** Scroll by half a page. @param {-1 | 1} direction */
  #scroll(direction) {
    const until = Math.max(this.#columns, this.#last + direction * Math.ceil(this.#columns / 2));
    this.#until = until < this.#end ? until : null;
    this.#isCentred = false;
  }
}

/** @param {string} id @param {Scene} scene */
function created(id, { select }) {
  if (!id)
    return make(
      "div",
      { class: "log-row numbers", role: "row" },
      make("span", { class: "name", role: "columnheader" }, "index"),
    );
  return make(
    "div",
    { class: "log-row", role: "row" },
    make("button", { type: "button", class: "name", role: "rowheader", click: () => select({ kind: "node", id }) }, id),
  );
}

/** @param {Element} row @param {number[]} indexes @param {number} end @param {number | null} marked */
function numberColumns(row, indexes, end, marked) {
  indexes.forEach((index, column) => {
    const cell =
      row.children[column + 1] ?? row.appendChild(make("span", { class: "cell number", role: "columnheader" }));
    change(cell, "data-beyond", index > end);
    change(cell, "data-marked", index === marked && index <= end);
    // There is no room for a large number in every column.
    write(cell, index <= end && (end < 1000 || index % 5 === 0 || index === marked) ? String(index) : "");
  });
  trim(row, indexes.length);
}

/**
 * @param {Element} row
 * @param {string} id
 * @param {number[]} indexes
 * @param {number} end
 * @param {Node | undefined} leader
 * @param {Scene} scene
 */
function fill(row, id, indexes, end, leader, scene) {
  const node = scene.world.nodes[id];
  change(row, "data-role", node?.role ?? null);
  change(row, "data-unknown", !node || !shows(node, "log"));
  indexes.forEach((index, column) => {
    const cell = row.children[column + 1] ?? row.appendChild(cellOf(id, scene));
    const entry = node && entryAt(node, index);
    const state = index > end ? "beyond" : stateOf(node, index);
    const { selection } = scene;
    const refusal = refusalOf(scene, index, entry?.term);
    const command = entry && (entry.command || KINDS[entry.kind]);
    const content = refusal ? `${command} (refused: ${refusal})` : command;
    change(cell, "data-refused", Boolean(refusal));
    change(cell, "data-index", index);
    change(cell, "data-state", state);
    change(cell, "data-hue", entry ? hueOf(entry.term) : null);
    change(cell, "data-kind", entry ? KINDS[entry.kind] || null : null);
    change(cell, "data-match", Boolean(leader && leader.id !== id && leader.match[id] === index && index));
    change(cell, "data-next", Boolean(leader && leader.id !== id && leader.next[id] === index));
    change(cell, "data-lost", Boolean(node?.lost.some((lost) => lost.index === index && scene.t - lost.t < 2)));
    change(
      cell,
      "data-selected",
      selection?.kind === "entry" && selection.index === index && selection.term === entry?.term,
    );
    change(
      cell,
      "aria-label",
      entry ? `${id}, index ${index}, term ${entry.term}, ${state}: ${content}` : `${id}, index ${index}, ${state}`,
    );
    change(cell, "title", state === "snapshot" ? "in a snapshot" : content);
    write(cell, entry ? String(entry.term) : "");
    if (entry && !cell.firstElementChild) cell.append(kindMark());
  });
  trim(row, indexes.length);
}

/** @param {string} node @param {Scene} scene */
function cellOf(node, { select }) {
  return make("button", {
    type: "button",
    class: "cell",
    role: "gridcell",
    // The row headers are in the tab order; the cells are reached with the arrow keys.
    tabindex: -1,
    click: (event) => {
      const index = Number(event.currentTarget.getAttribute("data-index"));
      const term = Number(event.currentTarget.textContent);
      if (term) select({ kind: "entry", node, index, term });
    },
  });
}

/** Move the focus between cells with the arrow keys. @param {KeyboardEvent} event */
function walk(event) {
  const cell = /** @type {Element} */ (event.target);
  const row = cell.parentElement;
  if (!row || !event.key.startsWith("Arrow")) return;
  const column = [...row.children].indexOf(cell);
  /** @type {Record<string, Element | null | undefined>} */
  const next = {
    ArrowLeft: cell.previousElementSibling,
    ArrowRight: cell.nextElementSibling,
    ArrowUp: row.previousElementSibling?.children[column],
    ArrowDown: row.nextElementSibling?.children[column],
  };
  event.preventDefault();
  event.stopPropagation(); // Elsewhere these keys move through the history.
  if (next[event.key] instanceof HTMLButtonElement) /** @type {HTMLButtonElement} */ (next[event.key]).focus();
}

/**
 * The state of the entry at `index` on `node`.
 *
 * @param {Node | undefined} node
 * @param {number} index
 * @returns {"applied" | "committed" | "stored" | "snapshot" | "missing"}
 */
export function stateOf(node, index) {
  if (!node || index > node.last) return "missing";
  if (index < node.first) return "snapshot";
  if (index <= node.applied) return "applied";
  return index <= node.commit ? "committed" : "stored";
}

/** @param {Element} row @param {number} columns */
function trim(row, columns) {
  while (row.children.length > columns + 1) row.lastElementChild?.remove();
}
