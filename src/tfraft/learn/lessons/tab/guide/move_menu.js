/** Offers the moves of an exercise in the picture: a server or a link with a handle opens a menu of its moves.
 *
 * @import {Move} from "./moves.js"
 */

import { app } from "../../app.js";
import { arrange, byId, change, draw, make } from "../../view/dom.js";
import { labelOf } from "./moves.js";

/** The place of a handle on its link. The scissors are in the middle. */
const ALONG = 0.64;
const MARGIN_PX = 8;

export class MoveMenu {
  /** @type {Move[]} */
  #moves = [];
  /** @type {SVGSVGElement} */
  #svg = byId("picture").querySelector("svg");
  #links = draw("g");
  #menu = make("div", { id: "move-menu", popover: "auto", role: "dialog", keydown: (event) => this.#onKey(event) });
  /** The server or the link of the latest menu. @type {SVGElement | null} */
  #opener = null;
  #listeners = new AbortController();

  /** @param {(move: Move) => void} play */
  constructor(play) {
    this.play = play;
    this.#svg.querySelector(".nodes")?.before(this.#links);
    byId("picture").append(this.#menu);
    const options = { capture: true, signal: this.#listeners.signal };
    this.#svg.addEventListener("click", (event) => this.#open(event), options);
    this.#svg.addEventListener("keydown", (event) => ["Enter", " "].includes(event.key) && this.#open(event), options);
  }

  close() {
    this.show([], false);
    this.#listeners.abort();
    this.#links.remove();
    this.#menu.remove();
  }

  /** Called for each picture. @param {Move[]} moves  Empty outside an exercise. @param {boolean} isBusy */
  show(moves, isBusy) {
    this.#moves = isBusy ? [] : moves;
    change(this.#svg, "data-movable", this.#moves.length > 0);
    for (const node of this.#svg.querySelectorAll(".node")) markServer(node, moves);
    const ids = Object.keys(app.page.cluster.ring.places);
    const pairs = ids.flatMap((one, row) => ids.slice(row + 1).map((other) => [one, other]));
    const offered = pairs.filter((pair) => movesAt(pair, moves).length);
    arrange(this.#links, offered, String, createdLink, placeLink);
    if (!this.#menu.matches(":popover-open")) return;
    if (this.#moves.length) this.#place();
    else this.#menu.hidePopover();
  }

  /** @param {Event} event */
  #open(event) {
    const opener = /** @type {Element} */ (event.target).closest("[aria-haspopup]");
    if (!(opener instanceof SVGElement)) return;
    event.preventDefault();
    event.stopPropagation();
    const ids = (opener.dataset.node ?? opener.dataset.link ?? "").split(" ");
    const buttons = movesAt(ids, this.#moves).map((move) =>
      make("button", { type: "button", click: () => this.#choose(move) }, move.sentence ?? labelOf(move)),
    );
    if (!buttons.length) return;
    this.#opener = opener;
    change(this.#menu, "aria-label", `Moves for ${ids.join(" – ")}`);
    this.#menu.replaceChildren(...buttons);
    this.#menu.showPopover();
    this.#place();
    buttons[0].focus();
  }

  /** @param {Move} move */
  #choose(move) {
    this.#menu.hidePopover();
    this.#opener?.focus();
    this.play(move);
  }

  /** @param {KeyboardEvent} event */
  #onKey(event) {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (!step) return;
    event.preventDefault();
    const buttons = [...this.#menu.querySelectorAll("button")];
    const row = buttons.findIndex((button) => button === event.target);
    buttons.at((row + step) % buttons.length)?.focus();
  }

  /** Keep the menu below its handle, and inside the window. */
  #place() {
    const handle = this.#opener?.querySelector(".handle")?.getBoundingClientRect();
    if (!handle) return;
    const { offsetWidth: width, offsetHeight: height } = this.#menu;
    const left = Math.min(handle.left + (handle.width - width) / 2, innerWidth - width - MARGIN_PX);
    const top = Math.min(handle.bottom + MARGIN_PX, innerHeight - height - MARGIN_PX);
    this.#menu.style.left = `${Math.max(left, MARGIN_PX)}px`;
    this.#menu.style.top = `${top}px`;
  }
}

/** The moves of one server, or of the link between two. @param {string[]} ids @param {Move[]} moves */
function movesAt(ids, moves) {
  if (ids.length === 1) return moves.filter(({ id, ends }) => id === ids[0] || ends?.includes(ids[0]));
  return moves.filter(({ ends }) => ends?.every((end) => ids.includes(end)));
}

const createdHandle = () =>
  draw("g", { class: "handle" }, draw("circle", { r: 9 }), draw("path", { d: "M-4.5 -2h9L0 4Z" }));

/** Give a server a handle if it has moves. @param {Element} node @param {Move[]} moves */
function markServer(node, moves) {
  const hasMoves = movesAt([node.getAttribute("data-node") ?? ""], moves).length > 0;
  change(node, "aria-haspopup", hasMoves && "dialog");
  if (!hasMoves) return node.querySelector(".handle")?.remove();
  const handle = node.querySelector(".handle") ?? node.appendChild(createdHandle());
  const offset = 0.7 * app.page.cluster.ring.radius + 5;
  change(handle, "transform", `translate(${offset} ${offset})`);
}

/** A wide, invisible line above a link, which a finger can hit. @param {string[]} pair */
function createdLink(pair) {
  const attributes = {
    "data-link": pair.join(" "),
    role: "button",
    tabindex: 0,
    "aria-haspopup": "dialog",
    "aria-label": `Link ${pair.join(" – ")}`,
  };
  return draw("g", attributes, draw("line"), createdHandle());
}

/** @param {Element} link @param {string[]} pair */
function placeLink(link, pair) {
  const [from, to] = pair.map((id) => app.page.cluster.ring.places[id]);
  const [line, handle] = link.children;
  for (const [name, value] of Object.entries({ x1: from.x, y1: from.y, x2: to.x, y2: to.y })) change(line, name, value);
  change(handle, "transform", `translate(${from.x + ALONG * (to.x - from.x)} ${from.y + ALONG * (to.y - from.y)})`);
}
