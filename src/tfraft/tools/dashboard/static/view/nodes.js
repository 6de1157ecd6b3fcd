/** The nodes in the picture. Colour and number show the term, shape and text the role, the ring the election timer.
 *
 * @import {Node} from "../model/types.js"
 * @import {Scene} from "./scene.js"
 * @import {Ring} from "./ring.js"
 */

import { timerOf } from "../model/world.js";
import { hueOf } from "../text/format.js";
import { partInElection, remarkOn, roleOf } from "../text/nodes.js";
import { arrange, change, draw, write } from "./dom.js";
import { nodeIn } from "./scene.js";

/** The corners of each role's shape, as angles; other roles are circles. @type {Record<string, number[]>} */
const CORNERS = { leader: [-90, -30, 30, 90, 150, 210], candidate: [-90, 0, 90, 180] };

/** At full speed, a timer is displayed as full above this share. */
const SEEN_BELOW = 0.75;

/** The smallest radius at which a node shows its term. */
const COMPACT_FROM = 22;

/** Draws and updates one SVG group for each node. */
export class NodeView {
  /** @param {SVGGElement} layer */
  constructor(layer) {
    this.layer = layer;
  }

  /** @param {Scene} scene @param {Ring} ring */
  show(scene, ring) {
    arrange(
      this.layer,
      scene.ids,
      (id) => id,
      (id) => created(id, scene),
      (group, id) => {
        const node = nodeIn(scene, id);
        const { x, y } = ring.places[id];
        change(group, "transform", `translate(${x.toFixed(1)} ${y.toFixed(1)})`);
        update(group, id, node, scene, ring);
      },
    );
  }
}

/** @param {string} id @param {Scene} scene */
function created(id, { select }) {
  const choose = () => select({ kind: "node", id });
  return draw(
    "g",
    {
      class: "node",
      role: "button",
      tabindex: 0,
      "data-node": id,
      click: choose,
      keydown: (event) => {
        if (event.key !== "Enter" && event.key !== " ") return;
        event.preventDefault();
        event.stopPropagation();
        choose();
      },
    },
    draw("title"),
    draw("circle", { class: "timer-track" }),
    draw("circle", { class: "timer", pathLength: 100, transform: "rotate(-90)" }),
    draw("path", { class: "body" }),
    draw("text", { class: "id" }),
    draw("text", { class: "term" }),
    draw("text", { class: "role" }),
    draw("text", { class: "remark" }),
  );
}

/**
 * @param {SVGGElement} group @param {string} id @param {Node | undefined} node
 * @param {Scene} scene @param {Ring} ring
 */
function update(group, id, node, scene, ring) {
  const [title, track, timer, body, name, term, role, remark] = group.children;
  const radius = ring.radius;
  const left = node ? timeLeft(node, scene) : null;
  const selected = scene.selection?.kind === "node" && scene.selection.id === id;
  change(group, "data-role", node?.role ?? "unknown");
  change(group, "data-hue", hueOf(node?.term ?? 0));
  change(group, "data-selected", selected || null);
  change(group, "data-paused", node?.paused);
  const isGuilty = scene.world.violation?.node === id;
  change(group, "data-violation", isGuilty);
  for (const circle of [track, timer]) change(circle, "r", radius + (ring.captions ? 7 : 5));
  change(timer, "stroke-dasharray", left === null ? "0 100" : `${(left * 100).toFixed(1)} 100`);
  change(timer, "data-low", left !== null && left < 0.3);
  change(body, "d", shape(node?.role ?? "", radius));
  // On a phone there is no room for captions, but the node itself has room for its term.
  const isCompact = !ring.captions && radius >= COMPACT_FROM;
  change(group, "data-compact", isCompact);
  // The star is part of the name, because small pictures and those of the lessons have no captions.
  write(name, node?.role === "leader" ? `${id}★` : id);
  change(name, "y", ring.captions ? -2 : isCompact ? 0 : radius * 0.25);
  change(name, "font-size", ring.captions ? 17 : isCompact ? 13 : Math.round(radius * 0.72));
  change(term, "y", isCompact ? 11 : 15);
  write(term, node && (ring.captions || isCompact) ? `term ${node.term}` : "");
  // The text is outside the ring, because messages move inside.
  const isAbove = ring.places[id].y < ring.middle;
  change(role, "y", isAbove ? -radius - 16 : radius + 26);
  write(role, ring.captions ? roleOf(node) : "");
  change(remark, "y", isAbove ? -radius - 31 : radius + 41);
  const votes = node ? partInElection(node, Object.values(scene.world.nodes)) : "";
  const words = node ? remarkOn(node, votes, scene.network.delays_ms?.[id]) : "";
  write(remark, ring.captions ? (isGuilty ? "✗ violates the rule" : words) : "");
  const about = node ? `${id}, term ${node.term}, ${roleOf(node)}${words && `, ${words}`}` : `${id}, unknown`;
  write(title, isGuilty ? `${about}, violates the rule` : about);
}

/**
 * The remaining share of a node's election timeout, from 1 to 0; null if no timer is running.
 *
 * @param {Node} node
 * @param {Scene} scene
 */
function timeLeft(node, { t, player }) {
  const timer = timerOf(node, t);
  if (!timer) return null;
  const left = timer.left / timer.whole;
  // Heartbeats reset the timer thirty times per second, which would flicker. Only longer gaps are displayed.
  return Math.min(player.rate < 1 ? left : left / SEEN_BELOW, 1);
}

/** @param {string} role @param {number} radius */
function shape(role, radius) {
  const corners = CORNERS[role];
  if (!corners) return `M${-radius} 0A${radius} ${radius} 0 1 1 ${radius} 0A${radius} ${radius} 0 1 1 ${-radius} 0Z`;
  const reach = radius * 1.06;
  const points = corners.map((angle) => (angle * Math.PI) / 180).map((a) => [reach * Math.cos(a), reach * Math.sin(a)]);
  return `M${points.map((point) => point.map((value) => value.toFixed(1)).join(" ")).join("L")}Z`;
}
