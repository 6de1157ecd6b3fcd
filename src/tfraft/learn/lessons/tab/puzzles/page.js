/** The page of the puzzles. Its address holds the game and the text of the scene, and there is no other state.
 *
 * A move replaces the address, so the browser's Back leaves the game. The list leads to where it was left.
 */

import { byId, change, write } from "../../view/dom.js";
import { showBoard } from "./board.js";
import { Editor } from "./editor.js";
import { listenToKeys } from "./keys.js";
import { boardOf, startPython } from "./python.js";
import { isWon, markWon, savedScene, saveScene } from "./saved.js";

const editor = new Editor(play);
/** The board that is shown, and its game. @type {any} */
let board = null;
let shownGame = "";
let isBusy = false;
/** Whether the text comes from the player's own game, and not from a link or from "Show me". Only that is saved. */
let isOwn = false;

const fields = () => new URLSearchParams(location.hash.slice(1));

/** The address without its scene, such as `bug=…`. */
function game() {
  return String(new URLSearchParams([...fields()].filter(([name]) => name === "bug" || name === "example")));
}

/** @param {string} scene */
function putInAddress(scene) {
  history.replaceState(null, "", `#${new URLSearchParams([...new URLSearchParams(game()), ["scene", scene]])}`);
}

/** @param {string} scene */
function play(scene) {
  putInAddress(scene);
  void refresh();
}

/** Show what a new address asks for. One that names only a game continues it. */
function open() {
  const saved = game() ? savedScene(game()) : null;
  const namesOnlyGame = Boolean(game()) && fields().size === 1;
  if (namesOnlyGame && saved !== null) putInAddress(saved);
  isOwn = namesOnlyGame || (saved !== null && fields().get("scene") === saved);
  const isList = !game() && !fields().has("scene");
  change(byId("list"), "hidden", !isList);
  change(byId("board"), "hidden", true);
  board = null;
  if (isList) showList();
  else void refresh();
}

function showList() {
  document.title = "Puzzles · tf-raft";
  for (const link of byId("list").querySelectorAll("a")) {
    const name = link.hash.slice(1);
    change(link, "data-progress", isWon(name) ? "won" : savedScene(name) !== null && "started");
  }
  startPython().catch(() => {}); // The first puzzle reports that.
}

/** Show the board of the address. One request is under way at a time, and the latest address wins. */
async function refresh() {
  if (isBusy || !byId("list").hidden) return;
  const { hash } = location;
  setBusy(true);
  try {
    const answer = await boardOf(hash);
    if (hash === location.hash) show(answer);
    change(byId("trouble"), "hidden", true);
  } catch (error) {
    write(byId("trouble"), `${/** @type {Error} */ (error).message} Your moves are in the address: reload the page.`);
    change(byId("trouble"), "hidden", false);
  }
  setBusy(false);
  if (hash !== location.hash) await refresh();
}

/** @param {boolean} busy */
function setBusy(busy) {
  isBusy = busy;
  byId("board").ariaBusy = String(busy);
}

/** @param {any} answer */
function show(answer) {
  const before = shownGame === game() ? board : null;
  board = answer;
  shownGame = game();
  change(byId("board"), "hidden", false);
  showBoard(board, before, isOwn);
  editor.show(board.text, board.played);
  if (!before) {
    byId("board").focus({ preventScroll: true });
    scrollTo(0, 0);
  }
  if (!isOwn || !board.texts.new || !fields().has("scene")) return;
  saveScene(shownGame, board.text);
  if (board.verdict.kind === "won") markWon(shownGame);
}

/** @param {HTMLElement} button */
const copyLink = (button) =>
  Promise.try(() => navigator.clipboard.writeText(location.href)).then(
    () => write(button, "Copied"),
    () => write(button, "Copy the address bar"),
  );

byId("board").addEventListener("click", (/** @type {MouseEvent} */ event) => {
  const button = /** @type {Element} */ (event.target).closest("button");
  // Such a click would belong to the old picture, or hit the message that has taken the place of the first.
  if (!button || editor.finishTyping() || isBusy || (event.detail > 1 && button.closest(".inbox"))) return;
  const { line, text } = button.dataset;
  if (text === "new" || text === "show") isOwn = text === "new";
  if (line) play(`${board.played}${line}\n`);
  else if (text === "new") play(savedScene(game()) ?? board.texts.new);
  else if (text) play(board.texts[text]);
  else if (button.id === "copy") void copyLink(button);
});
listenToKeys(byId("board"));
addEventListener("hashchange", open);
open();
