/** The messages in transit between nodes. Important ones have a label, heartbeats are dots. An arrowhead points
 * to the receiver, so that a paused picture shows the direction, too.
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
import { TIP, onTheWay } from "./ring.js";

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
      ({ message }) => created(message, scene),
      (group, inTransit) => move(group, inTransit, ring, this.#still.matches),
    );
  }
}

/** @param {TrackedMessage} message @param {Scene} scene */
function created(message, { select }) {
  const tip = message.routine ? "M5 0L0 3V-3Z" : `M${TIP} 0L-3 7V-7Z`;
  return draw(
    "g",
    {
      class: message.routine ? "message heartbeat" : "message",
      "data-kind": message.kind,
      "data-to": message.to,
      "data-hue": hueOf(message.term),
      "data-refusal": isRefusal(message),
      click: () => select({ kind: "message", message }),
    },
    draw("title", {}, describeMessage(message)),
    draw("path", { d: tip }),
    draw("rect"),
    draw("text", { y: 4 }),
  );
}

/** @param {SVGGElement} group @param {InTransit} inTransit @param {Ring} ring @param {boolean} still */
function move(group, { message, part }, { places, radius, captions }, still) {
  const [, tip, body, text] = group.children;
  const isLost = !message.arrived && part > 0.6;
  const covered = still ? 0.5 : message.arrived ? part : part / 2;
  const placeOf = (/** @type {string} */ words) =>
    onTheWay(places[message.from], places[message.to], radius, covered, sizeOf(words, message));
  const [label, sign] = isLost && !message.routine ? ["lost", "✕"] : [labelOf(message), signOf(message)];
  const words = captions && placeOf(label).fits ? label : sign;
  const [{ x, y, angle, front }, { width, height }] = [placeOf(words), sizeOf(words, message)];
  change(group, "transform", `translate(${x.toFixed(1)} ${y.toFixed(1)})`);
  change(group, "data-lost", isLost);
  change(tip, "transform", `rotate(${angle.toFixed()}) translate(${front.toFixed(1)})`);
  for (const [name, value] of Object.entries({ x: -width / 2, y: -height / 2, width, height, rx: height / 2 }))
    change(body, name, value);
  write(text, words);
}

/** @param {string} words @param {TrackedMessage} message */
function sizeOf(words, { kind }) {
  if (words.length > 1) return { width: words.length * 6.6 + 14, height: 20 };
  const diameter = words ? 15 : kind === "AppendEntries" ? 8 : 5;
  return { width: diameter, height: diameter };
}
