/** The messages in transit between nodes. Important ones have a label, heartbeats are dots. An arrowhead points
 * to the receiver, so that a paused picture shows the direction, too.
 *
 * In a lesson, labels are never shortened to a sign, and avoid each other. Heartbeats are hearts there.
 *
 * @import {InTransit} from "../model/messages.js"
 * @import {Message, TrackedMessage} from "../model/types.js"
 * @import {Scene} from "./scene.js"
 * @import {Point, Ring} from "./ring.js"
 */

import { inTransitAt, isHeartbeat } from "../model/messages.js";
import { canReach } from "../model/network.js";
import { hueOf } from "../text/format.js";
import { isRefusal, labelOf, describeMessage, signOf } from "../text/messages.js";
import { arrange, change, draw, write } from "./dom.js";
import { linkDelayMs } from "./links.js";
import { TIP, onTheWay } from "./ring.js";
import { nodeIn } from "./scene.js";

/** @typedef {{x: number, y: number, width: number, height: number}} Box  `x` and `y` are its middle. */

/** The second character keeps phones from drawing an emoji. */
const HEART = "♥\uFE0E";
const FONT_PX = { usual: 11, large: 14 };
/** The radius of the nodes from which a lesson has large labels. */
const LARGE_FROM = 36;
/** A message to a paused node is drawn for this time. It is not lost, but waits there until the node continues. */
const TO_PAUSED_S = 1;
/** The distances by which a label may leave its place, as parts of its way, the smallest first. */
const SHIFTS = Array.from({ length: 50 }, (_, step) => [step / 50, -step / 50]).flat();
/** If its link has no room, a label moves towards the middle of the ring, by one of these shares of the distance. */
const PULLS = [0, 0.15, 0.3, 0.45, 0.6, 0.8];

/** Draws and moves one SVG group for each message. */
export class MessageView {
  /** Whether there are messages other than heartbeats. */
  hasTraffic = false;
  /** The boxes of a lesson that would hide a label. @type {Box[]} */
  cards = [];
  #still = matchMedia("(prefers-reduced-motion: reduce)");

  /** @param {SVGGElement} layer */
  constructor(layer) {
    this.layer = layer;
  }

  /** @param {Scene} scene @param {Ring} ring @param {boolean} isLesson */
  show(scene, ring, isLesson) {
    const inTransit = messagesIn(scene);
    this.hasTraffic = inTransit.some(({ message }) => !message.routine);
    const known = inTransit.filter(({ message }) => ring.places[message.from] && ring.places[message.to]);
    // Labels on short links have the least room, so they are placed first.
    if (isLesson) known.sort((one, other) => lengthOfLink(one.message, ring) - lengthOfLink(other.message, ring));
    const fontPx = isLesson && ring.radius >= LARGE_FROM ? FONT_PX.large : FONT_PX.usual;
    change(this.layer, "font-size", fontPx);
    const frame = { ring, isLesson, fontPx, isStill: this.#still.matches, cards: this.cards, taken: [] };
    arrange(
      this.layer,
      isLesson ? withoutClutter(known) : known,
      ({ message }) => message,
      ({ message }) => created(message, scene),
      (group, inTransit) => move(group, inTransit, frame),
    );
  }
}

/**
 * The messages to draw.
 *
 * A message without an arrival need not be lost: a trace omits some heartbeats. A local cluster loses messages
 * only by faults that the page knows. So there such a message is drawn only while a fault explains it, and is never
 * struck out on a link that is whole, or whole again.
 *
 * @param {Scene} scene
 * @returns {InTransit[]}
 */
export function messagesIn(scene) {
  const { history, player, status } = scene;
  const rate = player.live ? 1 : player.rate;
  const all = inTransitAt(history.tracker.messages, player.at, rate, (message) => delayOf(message, scene));
  return all.filter(({ message, willArrive }) => willArrive || !status?.can_break || mayBeLost(message, scene));
}

/** Whether the picture has a fault on the way of a message. @param {Message} message @param {Scene} scene */
function mayBeLost({ from, to }, { network, world }) {
  if (!canReach(network, from, to) || world.nodes[to]?.role === "down") return true;
  return (network.injected ?? []).some(({ nodes }) => nodes.includes(from) || nodes.includes(to));
}

/** @param {Message} message @param {Ring} ring */
const lengthOfLink = ({ from, to }, { places }) =>
  Math.hypot(places[to].x - places[from].x, places[to].y - places[from].y);

/** The seconds for which faults delay a message; 0 if it cannot arrive. @param {Message} message @param {Scene} scene */
function delayOf({ from, to }, scene) {
  const { network } = scene;
  const receiver = nodeIn(scene, to);
  if (!canReach(network, from, to) || receiver?.role === "down") return 0;
  if (receiver?.paused) return TO_PAUSED_S;
  const nodesMs = (network.delays_ms?.[from] ?? 0) + (network.delays_ms?.[to] ?? 0);
  return (nodesMs + linkDelayMs(network, from, to)) / 1000;
}

/** Leave out repeated labels, and the heartbeats on links with a label. Labels are on top. @param {InTransit[]} all */
function withoutClutter(all) {
  const linkOf = (/** @type {InTransit} */ { message }) => [message.from, message.to].sort().join(" ");
  const labelled = all.filter(({ message }) => !message.routine);
  const busyLinks = new Set(labelled.map(linkOf));
  const looks = labelled.map(({ message }) => `${message.from} ${message.to} ${message.term} ${labelOf(message)}`);
  const distinct = labelled.filter((_, row) => looks.indexOf(looks[row]) === row);
  return [...all.filter((one) => !busyLinks.has(linkOf(one))), ...distinct];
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
    draw("text", { y: "0.35em" }),
  );
}

/**
 * @param {SVGGElement} group
 * @param {InTransit} inTransit
 * @param {{ring: Ring, isLesson: boolean, fontPx: number, isStill: boolean, cards: Box[], taken: Box[]}} frame
 *   `taken` collects the labels of this picture.
 */
function move(group, { message, part, willArrive }, { ring, isLesson, fontPx, isStill, cards, taken }) {
  const [, tip, body, text] = group.children;
  const isLost = !willArrive && part > 0.6;
  const covered = isStill ? 0.5 : willArrive ? part : part / 2;
  const boxOf = (/** @type {string} */ words, shift = 0) => {
    const size = sizeOf(words, message, fontPx);
    const shifted = Math.min(Math.max(covered + shift, 0), 1);
    const box = {
      ...size,
      ...onTheWay(ring.places[message.from], ring.places[message.to], ring.radius, shifted, size),
    };
    return message.routine ? box : { ...box, x: besideCards(box, cards, ring) };
  };
  const [label, sign] = isLost && !message.routine ? ["lost", "✕"] : [labelOf(message), signOf(message)];
  let words = ring.captions && boxOf(label).fits ? label : sign;
  if (isLesson) words = isHeartbeat(message) && message.routine ? HEART : labelOf(message);
  let box = boxOf(words);
  if (isLesson && !message.routine) {
    box = freePlace((shift) => boxOf(words, shift), taken, ring) ?? box;
    taken.push(box);
  }
  const { x, y, angle, front, width, height } = box;
  change(group, "data-heart", words === HEART);
  change(group, "data-struck", isLesson && isLost && !message.routine);
  change(group, "transform", `translate(${x.toFixed(1)} ${y.toFixed(1)})`);
  change(group, "data-lost", isLost);
  change(tip, "transform", `rotate(${angle.toFixed()}) translate(${front.toFixed(1)})`);
  for (const [name, value] of Object.entries({ x: -width / 2, y: -height / 2, width, height, rx: height / 2 }))
    change(body, name, value);
  write(text, words);
}

/**
 * The nearest place at which a label covers neither a node nor another label, if there is one.
 *
 * @template {Box} Label
 * @param {(shift: number) => Label} boxAt
 * @param {Box[]} taken
 * @param {Ring} ring
 */
function freePlace(boxAt, taken, ring) {
  const places = Object.values(ring.places);
  for (const pull of PULLS)
    for (const shift of SHIFTS) {
      const box = boxAt(shift);
      box.x += pull * (places[0].x - box.x);
      box.y += pull * (ring.middle - box.y);
      if (isClear(box, taken) && places.every((place) => distanceTo(box, place) > 1.1 * ring.radius)) return box;
    }
  return undefined;
}

/** The distance of a point from a label, which has round ends. @param {Box} label @param {Point} point */
function distanceTo({ x, y, width, height }, point) {
  return Math.hypot(Math.max(Math.abs(point.x - x) - (width - height) / 2, 0), point.y - y) - height / 2;
}

/** The `x` at which no card hides a box: further inside if necessary. @param {Box} box @param {Box[]} cards @param {Ring} ring */
function besideCards(box, cards, { places }) {
  const card = cards.find((one) => !isClear(box, [one]));
  if (!card) return box.x;
  const inwards = Math.sign(Object.values(places)[0].x - card.x);
  return card.x + (inwards * (card.width + box.width)) / 2;
}

/** @param {Box} box @param {Box[]} others */
const isClear = ({ x, y, width, height }, others) =>
  others.every((one) => 2 * Math.abs(one.x - x) >= one.width + width || 2 * Math.abs(one.y - y) >= one.height + height);

/** @param {string} words @param {TrackedMessage} message @param {number} fontPx */
function sizeOf(words, { kind }, fontPx) {
  if (words === HEART) return { width: fontPx + 5, height: fontPx + 5 };
  if (words.length > 1) return { width: words.length * 0.6 * fontPx + 10, height: fontPx + 7 };
  const diameter = words ? 15 : kind === "AppendEntries" ? 8 : 5;
  return { width: diameter, height: diameter };
}
