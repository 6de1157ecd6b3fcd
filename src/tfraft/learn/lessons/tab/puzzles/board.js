/** Shows a board of `learn/puzzles/board.py`. All of it is shown as text, never as HTML.
 *
 * @import {Move, ServerRow} from "./picture.js"
 *
 * @typedef {{title: string, about: string, rule: string, goal: string, hint: string, diff: string[],
 *   following: string}} Card
 * @typedef {{kind: string, sentence: string, obstacle: string, moral: string}} PageVerdict
 * @typedef {{card: Card, text: string, verdict: PageVerdict, played: string, texts: Record<string, string>,
 *   is_ours: boolean, move: number, position: string, intro: string, caption: string, news: string[],
 *   servers: ServerRow[], moves: Move[], requests: string[]}} Board
 */

import { byId, change, make } from "../../view/dom.js";
import { buttons, showServers } from "./picture.js";

/** @param {unknown} part @returns {part is Element} */
const isElement = (part) => part instanceof Element;

/**
 * @param {Board} board
 * @param {Board | null} before  The board that is shown now, if it belongs to the same game.
 * @param {boolean} isOwn  Whether this is the player's own game.
 */
export function showBoard(board, before, isOwn) {
  const focused = /** @type {HTMLElement | null} */ (document.activeElement);
  const server = focused?.closest(".server")?.ariaLabel;
  if (!before || board.intro !== before.intro) showCard(board);
  showServers(byId("servers"), board.servers);
  byId("all").replaceChildren(...buttons(board.moves));
  byId("requests").replaceChildren(...board.requests.map((text) => make("li", {}, text)));
  showNews(board);
  showSteps(board, isOwn);
  change(byId("instruction"), "hidden", !board.servers.some(({ moves }) => moves.length) || board.is_ours);
  if (focused && !focused.isConnected) refocus(focused, server);
}

/** @param {Board} board */
function showCard({ card, intro }) {
  const { title, about, rule, goal, hint, diff } = card;
  document.title = `${title} · tf-raft`;
  const fold = (/** @type {string} */ summary, /** @type {Node} */ content) =>
    make("details", {}, make("summary", {}, summary), content);
  const parts = [
    make("div", { class: "title" }, make("h1", {}, title), make("a", { href: "#" }, "All puzzles")),
    about && make("p", {}, about),
    rule && make("p", {}, make("b", {}, "Missing rule: "), rule),
    goal && make("p", { class: "goal" }, `Your goal: ${goal}`),
    intro && make("blockquote", {}, intro),
    hint && fold("A hint", make("p", {}, hint)),
    diff.length > 0 && fold("What was changed in the code", make("pre", {}, diff.join("\n"))),
  ];
  byId("card").replaceChildren(...parts.filter(isElement));
}

/** @param {Board} board */
function showNews({ caption, news, verdict, card, move, texts }) {
  const { kind, sentence, obstacle, moral } = verdict;
  const onwards = make("a", { href: card.following || "#" }, card.following ? "Next puzzle" : "All puzzles");
  const parts = [
    sentence &&
      make("p", { "data-verdict": kind }, make("b", {}, sentence), `${obstacle} ${moral}`, kind === "won" && onwards),
    caption && make("blockquote", {}, caption),
    news.length > 0 && make("ul", {}, ...news.map((text) => make("li", {}, text))),
    !move && !kind && make("p", {}, texts.next ? "Press Next, or make a move of your own." : "Make your first move."),
  ];
  byId("news").replaceChildren(...parts.filter(isElement));
  requestAnimationFrame(() => (byId("news").scrollTop = 0));
}

/** @param {Board} board @param {boolean} isOwn */
function showSteps({ texts, position }, isOwn) {
  /** A button that leads to another text. @param {string} name @param {string} label @param {string} [key] */
  const jump = (name, label, key) =>
    make("button", { "data-text": name, "data-key": key, disabled: !(name in texts) }, label);
  const steps = [jump("undo", "Undo", "u"), jump("next", "Next", "n"), make("span", { class: "hint" }, position)];
  if (texts.new && !isOwn) steps.push(jump("new", "My game"));
  else if (texts.show) steps.push(jump("show", "Show me"));
  byId("steps").replaceChildren(...steps);
  byId("tools").replaceChildren(jump("start", "Undo all"), make("button", { id: "copy" }, "Copy link"));
}

/** The focus stays on its button, or else at its server. @param {HTMLElement} old @param {string | null} [server] */
function refocus(old, server) {
  const nameOf = (/** @type {Element} */ one) => one.ariaLabel ?? one.textContent;
  const candidates = [...document.querySelectorAll("#board button:enabled:not(.letter), .server")];
  const same = candidates.find((one) => nameOf(one) === nameOf(old));
  const next = same ?? candidates.find((one) => server && one.ariaLabel === server) ?? byId("board");
  next.focus({ preventScroll: true });
}
