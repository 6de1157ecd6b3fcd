/** Draws what `learn/puzzles/picture.py` describes: a row for each server, with the messages on their way to it.
 *
 * @typedef {{label: string, line: string, key: string, is_rare: boolean}} Move
 * @typedef {{index: number, term: number, text: string, state: string}} LogCell
 * @typedef {{sender: string, term: number, title: string, detail: string, entries: LogCell[], moves: Move[]}} Letter
 * @typedef {{name: string, role: string, term: number, facts: string[], faults: string[], log: LogCell[],
 *   inbox: Letter[], moves: Move[]}} ServerRow
 */

import { hueOf } from "../../text/format.js";
import { arrange, change, make } from "../../view/dom.js";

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

/** @param {LogCell} cell */
function cell({ index, term, text, state }) {
  const title = `entry ${index} of term ${term}: ${text}, ${state}`;
  const attributes = { class: "entry", "data-hue": hueOf(term), "data-state": state, title, role: "img" };
  return make("span", attributes, make("small", {}, `entry ${index}`), make("small", {}, `term ${term}`), text);
}

/** @param {Letter} letter @param {string} receiver */
function envelope({ sender, term, title, detail, entries, moves }, receiver) {
  const [first, ...others] = moves;
  const about = `${title} from ${sender} to ${receiver}, term ${term}`;
  const words = make("span", {}, make("b", {}, title), ` from ${sender}, term ${term}`, make("small", {}, detail));
  const attributes = { class: "letter", ...attributesOf(first), disabled: !first, "data-hue": hueOf(term) };
  const main = make("button", attributes, make("i", {}, first?.label), words, ...entries.map(cell));
  main.ariaLabel = [first?.label, `${about}.`, detail].filter(Boolean).join(" ");
  return make("li", {}, main, ...others.map((move) => button(move, about)));
}

/** Show a row for each server. Messages that are still there keep their elements: there may be dozens.
 *
 * @param {Element} place @param {ServerRow[]} servers */
export function showServers(place, servers) {
  arrange(place, servers, ({ name }) => name, emptyRow, fillRow);
}

/** @param {ServerRow} server */
function emptyRow({ name }) {
  const inbox = make("ul", { class: "inbox", "aria-label": `Messages to ${name}` });
  return make("section", { class: "server", "aria-label": `Server ${name}`, tabindex: -1 }, inbox);
}

/** @param {Element} row @param {ServerRow} server */
function fillRow(row, { name, role, term, facts, faults, log, inbox, moves }) {
  const list = /** @type {Element} */ (row.lastElementChild);
  while (list.previousSibling) list.previousSibling.remove();
  change(row, "data-role", role);
  const marks = faults.map((fault) => make("mark", {}, fault));
  list.before(
    make("span", { class: "badge", "data-hue": hueOf(term) }, name),
    make("p", {}, make("b", {}, role), [` in term ${term}`, ...facts].join(", "), ...marks),
    make("div", { class: "log" }, ...(log.length ? log.map(cell) : [make("span", { class: "hint" }, "empty log")])),
    make("div", { class: "buttons" }, ...buttons(moves, `server ${name}`)),
  );
  // Without their moves, two messages may be equal.
  const keyOf = (/** @type {Letter} */ letter) => (letter.moves.length ? JSON.stringify(letter) : letter);
  arrange(list, inbox, keyOf, (letter) => envelope(letter, name));
}
