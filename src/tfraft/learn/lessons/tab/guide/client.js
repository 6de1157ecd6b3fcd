/** The client in the picture of a lesson, with its latest request and the answer, and earlier requests that still wait.
 *
 * @import {Exchange} from "../../model/types.js"
 * @import {Point, Ring} from "../../view/ring.js"
 * @import {Scene} from "../../view/scene.js"
 */

import { app } from "../../app.js";
import { leaderOf } from "../../model/world.js";
import { arrange, byId, change, draw, write } from "../../view/dom.js";
import { routeTo } from "./route.js";
import { isStaged } from "./server_data.js";

/** The time that a request or an answer is shown on its way. */
export const TRAVEL_MS = 800;
const CHARACTER_PX = 6.6;
/** The radius of the servers from which there is room for a large box. */
const LARGE_FROM = 32;

/** A box in the corner. An arrow leads to the server that has its request, or back with the answer. */
export class ClientView {
  #line = draw("polyline");
  #tip = draw("path", { d: "M0 0L-11 5V-5Z" });
  #box = draw("rect", { rx: 10 });
  #name = draw("text", { class: "name" }, "client");
  #request = draw("text", { class: "request" });
  #answer = draw("text", { class: "answer" });
  #earlier = draw("text", { class: "earlier" });
  #underWay = draw("g");
  /** A label on its way passes below the box, so that it never hides the request or the answer. */
  #group = draw(
    "g",
    { id: "asker" },
    this.#line,
    this.#tip,
    this.#underWay,
    this.#box,
    this.#name,
    this.#request,
    this.#answer,
    this.#earlier,
  );

  constructor() {
    byId("picture").querySelector("svg").prepend(this.#group);
  }

  /** @param {Scene} scene */
  show(scene) {
    const { ring } = app.page.cluster;
    change(this.#group, "display", isStaged(scene) ? null : "none");
    if (!isStaged(scene)) return;
    const exchange = exchangeOf(scene);
    const [widest, top, line] = ring.radius >= LARGE_FROM ? [180, 2, 23] : [116, 2, 14];
    // The first server is beside the box.
    const width = Math.min(widest, (Object.values(ring.places)[0]?.x ?? Infinity) - ring.radius - 9);
    write(this.#earlier, noteOnEarlier(scene, exchange));
    const height = (this.#earlier.textContent ? 4.6 : 3.6) * line;
    change(this.#group, "font-size", ring.radius >= LARGE_FROM ? 17 : 11);
    set(this.#box, { x: 1, y: top, width, height });
    [this.#name, this.#request, this.#answer, this.#earlier].forEach((text, row) =>
      set(text, { x: 1 + width / 2, y: top + (row + 1.1) * line }),
    );
    const { server, request, answer } = exchange ?? { server: "", request: "", answer: null };
    write(this.#request, request);
    write(
      this.#answer,
      !exchange ? "no request yet" : answer === null ? "waiting …" : `answer: ${answer.replace("(integer) ", "")}`,
    );
    change(this.#group, "data-answered", answer !== null);
    const way = routeTo(server, { x: 0.8 * width, y: top + height }, ring);
    if (answer !== null) way.reverse();
    change(this.#line, "points", way.map(({ x, y }) => `${x.toFixed(1)},${y.toFixed(1)}`).join(" "));
    change(this.#tip, "transform", way.length ? atEndOf(way) : "scale(0)");
    arrange(
      this.#underWay,
      way.length ? [exchange] : [],
      () => `${request} ${answer} ${server}`,
      () => travelling(answer ?? request, way, ring),
    );
  }
}

/** @param {Scene} scene @returns {Exchange | null} */
function exchangeOf({ history, count, player, world }) {
  if (history.header.source !== "live")
    return history.moments.slice(0, count).findLast(({ event }) => event.client)?.event.client ?? null;
  const latest = app.page.client.latestAt(player.at);
  if (!latest) return null;
  // A request follows the leader. An answer loses its arrow with that leader, or it would seem to be a new one.
  const leader = leaderOf(world);
  const then = latest.answer === null ? world : history.world(history.countAt(latest.shownAt));
  return { ...latest, server: leader && leader.term === leaderOf(then)?.term ? leader.id : "" };
}

/** A line about the requests before the latest one that have no answer yet. @param {Scene} scene @param {Exchange | null} latest */
function noteOnEarlier({ history, player }, latest) {
  if (history.header.source !== "live") return "";
  const open = app.page.client.openAt(player.at);
  const earlier = latest?.answer === null ? open.slice(0, -1) : open;
  if (earlier.length > 1) return `${earlier.length} others wait`;
  return earlier.length ? `${earlier[0]} waits` : "";
}

/** The transformation of an arrowhead. @param {Point[]} way */
function atEndOf(way) {
  const [before, { x, y }] = way.slice(-2);
  return `translate(${x} ${y}) rotate(${(Math.atan2(y - before.y, x - before.x) * 180) / Math.PI})`;
}

/** A label that moves once, where it is clear of the servers. @param {string} text @param {Point[]} way @param {Ring} ring */
function travelling(text, way, { places, radius }) {
  const width = text.length * CHARACTER_PX + 16;
  const isClear = (/** @type {Point} */ { x, y }) =>
    Object.values(places).every(
      (one) => Math.hypot(Math.max(Math.abs(one.x - x) - width / 2, 0), one.y - y) > radius + 10,
    );
  const label = draw(
    "g",
    { class: "travelling", opacity: 0, "aria-hidden": "true" },
    draw("rect", { x: -width / 2, y: -10, width, height: 20, rx: 10 }),
    draw("text", { y: 4 }, text),
  );
  if (!matchMedia("(prefers-reduced-motion: reduce)").matches)
    label.animate(
      way.map((point) => ({ transform: `translate(${point.x}px, ${point.y}px)`, opacity: Number(isClear(point)) })),
      TRAVEL_MS,
    );
  return label;
}

/** @param {Element} element @param {Record<string, number>} attributes */
function set(element, attributes) {
  for (const [name, value] of Object.entries(attributes)) change(element, name, value.toFixed(1));
}
