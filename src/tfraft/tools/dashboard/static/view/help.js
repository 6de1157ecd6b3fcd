/** The help dialog. */

import { characterKeysSwitch } from "./character_keys.js";
import { byId, make } from "./dom.js";

/** The keyboard shortcuts in the help dialog. @type {[string, string][]} */
const KEYS = [
  ["Space", "pause or continue"],
  ["← →", "previous or next event"],
  ["↑ ↓", "move in the list of events, after Tab has reached it"],
  ["[ ]", "slower, faster"],
  ["L", "back to the present of a running cluster"],
  ["Esc", "clear the selection"],
  ["Enter", "cut the selected link"],
  ["?", "this page"],
];

/** @type {[string, string][]} */
const SIGNS = [
  ["colour and number", "the term; each new leader has a new one"],
  ["circle, hexagon, diamond", "follower, leader ★, candidate; a dashed edge requests pre-votes"],
  [
    "the ring around a node",
    "its election timer: each heartbeat resets it, and when it expires the node starts an election",
  ],
  ["a red link with ✂", "its messages are lost; with arrows, only in the direction of the red one"],
  ["what travels", "messages with their contents; small dots are heartbeats and their replies"],
  ["full and striped cells", "entries of a log that are committed, or only stored; underlined: applied to the store"],
  ["N, S or C in a cell", "a no-op, the start of a session, or a configuration; other cells are commands"],
  [
    "⚑ ✕ ↑ ✂ ○ ±",
    "on the timeline: an election, a node stops or returns, the network is cut or healed, membership changes",
  ],
  ["a crossed-out cell", "a command from this page that was committed, and then refused by the store"],
  ["✗ and red", "a rule that was violated in a simulated run, and the server that violated it"],
  ["ticks on the timeline", "below it a write, inside it a commit"],
];

const ABOUT =
  "Messages take a fraction of a millisecond. So that an election or a write can be seen, the page shows " +
  "it slowly, and makes " +
  "up for it when it is quiet. The times in the list of events are the true ones.";

/** Set up the help dialog behind the "?" button. */
export function prepareHelp() {
  const dialog = /** @type {HTMLDialogElement} */ (byId("help"));
  const list = (/** @type {[string, string][]} */ pairs) =>
    make("dl", { class: "pairs" }, ...pairs.flatMap(([name, text]) => [make("dt", {}, name), make("dd", {}, text)]));
  dialog.append(
    make(
      "form",
      { method: "dialog" },
      // It gets the focus, so that the dialog is not scrolled down.
      make("h2", { tabindex: -1, autofocus: true }, "How to read this page"),
      list(SIGNS),
      make("p", { class: "hint" }, ABOUT),
      make("h2", {}, "Keys"),
      characterKeysSwitch,
      list(KEYS),
      make(
        "p",
        { class: "hint" },
        "Draw a line through the picture to partition the cluster, or from node to node to cut a link. With Shift, the link is slowed.",
      ),
      make("p", { class: "hint" }, "Drop a trace file anywhere on the page to play it."),
      make("menu", {}, make("button", { class: "strong" }, "Close")),
    ),
  );
  byId("help-open").addEventListener("click", () => dialog.showModal());
}
