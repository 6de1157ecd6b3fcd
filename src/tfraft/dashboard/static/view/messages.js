/** The messages in transit between nodes. Important ones have a label, heartbeats are dots.
 *
 * @import {InTransit} from "../model/messages.js"
 * @import {TrackedMessage} from "../model/types.js"
 * @import {Scene} from "./scene.js"
 * @import {Ring} from "./ring.js"
 */

import { inTransitAt } from "../model/messages.js";
import { hueOf } from "../text/format.js";
import { isRefusal, labelOf, describeMessage, signOf } from "../text/messages.js";
import { arrange, change, draw, write } from "./dom.js";
import { onTheWay } from "./ring.js";

/** Draws and moves one SVG group for each message. */
export class MessageView {
  /** Whether there are messages other than heartbeats. */
  hasTraffic = false;
  #still = matchMedia("(prefers-reduced-motion: reduce)");

  /** @param {SVGGElement} layer */
  constructor(layer) {
    this.layer = layer;
  }

  /** @param {Scene} scene @param {Ring} ring */
  show(scene, ring) {
    const inTransit = inTransitAt(
      scene.history.tracker.messages,
      scene.player.at,
      scene.player.live ? 1 : scene.player.rate,
    );
    this.hasTraffic = inTransit.some(({ message }) => !message.routine);
    const known = inTransit.filter(({ message }) => ring.places[message.from] && ring.places[message.to]);
    arrange(
      this.layer,
      known,
      ({ message }) => message,
      ({ message }) => created(message, ring.captions ? labelOf(message) : signOf(message), scene),
      (group, inTransit) => move(group, inTransit, ring, this.#still.matches),
    );
  }
}

/** @param {TrackedMessage} message @param {string} words @param {Scene} scene */
function created(message, words, { select }) {
  const height = words.length === 1 ? 15 : 20;
  const width = words.length === 1 ? height : words.length * 6.6 + 14;
  const body = words
    ? draw("rect", { x: -width / 2, y: -height / 2, width, height, rx: height / 2 })
    : draw("circle", { r: message.kind === "AppendEntries" ? 4 : 2.5 });
  return draw(
    "g",
    {
      class: words ? "message" : "message heartbeat",
      "data-kind": message.kind,
      "data-hue": hueOf(message.term),
      "data-refusal": isRefusal(message),
      click: () => select({ kind: "message", message }),
    },
    draw("title", {}, describeMessage(message)),
    body,
    words && draw("text", { y: 4 }, words),
  );
}

/** @param {SVGGElement} group @param {InTransit} inTransit @param {Ring} ring @param {boolean} still */
function move(group, { message, part }, ring, still) {
  const isLost = !message.arrived;
  const place = still ? 0.5 : isLost ? part / 2 : part;
  const { x, y } = onTheWay(ring.places[message.from], ring.places[message.to], ring.radius, place);
  change(group, "transform", `translate(${x.toFixed(1)} ${y.toFixed(1)})`);
  change(group, "data-lost", isLost && part > 0.6);
  const text = group.querySelector("text");
  if (text && isLost && part > 0.6) write(text, ring.captions ? "lost" : "✕");
}
