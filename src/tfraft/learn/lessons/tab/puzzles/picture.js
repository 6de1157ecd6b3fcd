/** Draws what `learn/puzzles/picture.py` describes: a row for each server, with the messages on their way to it.
 *
 * @typedef {{label: string, line: string, key: string, is_rare: boolean}} Move
 * @typedef {{index: number, term: number, text: string, state: string}} Cell
 * @typedef {{sender: string, term: number, title: string, detail: string, entries: Cell[], moves: Move[]}} Letter
 * @typedef {{name: string, role: string, term: number, facts: string[], faults: string[], log: Cell[],
 *   inbox: Letter[], moves: Move[]}} Server
 */

import { hueOf } from "../../text/format.js";
import { make } from "../../view/dom.js";

/** The attributes of a button that makes a move. The page listens for all of them. @param {Move} [move] */
const attributesOf = (move) => ({ "data-line": move?.line, "data-key": move?.key || null, title: move?.line });

/** @param {Move} move @param {string} [about] */
const button = (move, about) =>
  make("button", { ...attributesOf(move), "aria-label": about && `${move.label}: ${about}` }, move.label);

/** The buttons of moves. The rare ones unfold below the others. @param {Move[]} moves @param {string} [about] */
export function buttons(moves, about) {
  const common = moves.filter((move) => !move.is_rare).map((move) => button(move, about));
  const rare = moves.filter((move) => move.is_rare).map((move) => button(move, about));
  if (!rare.length) return common;
  const more = make("div", { class: "buttons" }, ...rare);
  return [...common, make("details", { name: "more" }, make("summary", {}, "More"), more)];
}

/** @param {Cell} cell */
function cell({ index, term, text, state }) {
  const title = `entry ${index} of term ${term}: ${text}, ${state}`;
  const attributes = { class: "entry", "data-hue": hueOf(term), "data-state": state, title, role: "img" };
  return make("span", attributes, make("small", {}, `entry ${index}`), make("small", {}, `term ${term}`), text);
}

/** @param {Letter} letter @param {string} receiver @param {boolean} isNew */
function envelope({ sender, term, title, detail, entries, moves }, receiver, isNew) {
  const [first, ...others] = moves;
  const about = `${title} from ${sender} to ${receiver}, term ${term}`;
  const words = make("span", {}, make("b", {}, title), ` from ${sender}, term ${term}`, make("small", {}, detail));
  const attributes = { class: "letter", ...attributesOf(first), disabled: !first, "data-hue": hueOf(term) };
  const main = make("button", attributes, make("i", {}, first?.label), words, ...entries.map(cell));
  main.ariaLabel = [first?.label, `${about}.`, detail].filter(Boolean).join(" ");
  return make("li", { "data-new": isNew }, main, ...others.map((move) => button(move, about)));
}

/** @param {Server} server @param {Server} [before]  The same server in the last picture. */
export function row({ name, role, term, facts, faults, log, inbox, moves }, before) {
  const idOf = (/** @type {Letter} */ letter) => JSON.stringify({ ...letter, moves: [] });
  const known = new Set(before?.inbox.map(idOf));
  const letters = inbox.map((letter) => envelope(letter, name, !known.has(idOf(letter))));
  const marks = faults.map((fault) => make("mark", {}, fault));
  return make(
    "section",
    { class: "server", "data-role": role, "aria-label": `Server ${name}`, tabindex: -1 },
    make("span", { class: "badge", "data-hue": hueOf(term) }, name),
    make("p", {}, make("b", {}, role), [` in term ${term}`, ...facts].join(", "), ...marks),
    make("div", { class: "log" }, ...(log.length ? log.map(cell) : [make("span", { class: "hint" }, "empty log")])),
    make("div", { class: "buttons" }, ...buttons(moves, `server ${name}`)),
    make("ul", { class: "inbox", "aria-label": `Messages to ${name}` }, ...letters),
  );
}
