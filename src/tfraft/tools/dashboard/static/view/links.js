/** The lines between nodes. Interrupted links are dashed and marked with scissors; slow ones show their additional
 * delay. A link that loses messages in one direction only has an arrow for each, in the lane of its messages.
 *
 * @import {Scene} from "./scene.js"
 * @import {Point, Ring} from "./ring.js"
 */

import { areLinked, canReach } from "../model/network.js";
import { formatNumber } from "../text/format.js";
import { arrange, change, draw, write } from "./dom.js";
import { laneOf } from "./ring.js";

/** In larger clusters, only links of leaders and links with faults are drawn. */
const ALL_LINKS_UP_TO = 7;

/** Draws a line for each pair of nodes. */
export class LinkView {
  #shown = "";

  /**
   * @param {SVGGElement} layer
   * @param {import("./cut_gesture.js").CutHandlers["link"]} cut  Called for Enter on a link, for use without a pointer.
   */
  constructor(layer, cut) {
    this.layer = layer;
    this.cut = cut;
  }

  /** @param {Scene} scene @param {Ring} ring */
  show({ ids, world, network, selection, present, isLocked, status }, ring) {
    const chosen = present && !isLocked && status?.can_break && selection?.kind === "node" ? selection.id : null;
    const leaders = ids.filter((id) => world.nodes[id]?.role === "leader");
    const looks = JSON.stringify([leaders, network, ring, chosen]);
    if (looks === this.#shown) return;
    this.#shown = looks;
    const pairs = ids.flatMap((one, row) =>
      ids
        .slice(row + 1)
        .map((other) => ({ one, other, cut: !areLinked(network, one, other), slow: linkDelayMs(network, one, other) })),
    );
    const drawn = pairs.filter(
      ({ one, other, cut, slow }) =>
        cut || slow || ids.length <= ALL_LINKS_UP_TO || leaders.includes(one) || leaders.includes(other),
    );
    arrange(
      this.layer,
      drawn,
      ({ one, other }) => `${one} ${other}`,
      ({ one, other }) => this.#created(one, other),
      (group, { one, other, cut, slow }) => {
        // Only links of the selected node are in the tab order: there may be a hundred.
        const isReached = !cut && (one === chosen || other === chosen);
        change(group, "tabindex", isReached ? 0 : null);
        change(group, "role", isReached ? "button" : null);
        change(group, "aria-label", isReached ? `Cut ${one} – ${other}` : null);
        // On a link that works one way, the line leads in the other direction.
        const [sender, receiver] = canReach(network, one, other) ? [other, one] : [one, other];
        const isOneWay = cut && canReach(network, receiver, sender);
        const [start, end] = [ring.places[sender], ring.places[receiver]];
        const [from, to] = isOneWay ? laneOf(start, end, ring.radius) : [start, end];
        const [line, scissors, lost, open] = group.children;
        change(group, "data-cut", cut);
        change(group, "data-lost-to", isOneWay && receiver);
        change(lost, "d", isOneWay && headAt(from, to));
        change(open, "d", isOneWay && arrow(...laneOf(end, start, ring.radius)));
        change(group, "data-slow", !cut && slow > 0);
        write(scissors, !cut && slow ? `${formatNumber(slow)} ms` : "✂");
        for (const [name, value] of Object.entries({ x1: from.x, y1: from.y, x2: to.x, y2: to.y }))
          change(line, name, value.toFixed(1));
        change(scissors, "x", ((from.x + to.x) / 2).toFixed(1));
        change(scissors, "y", ((from.y + to.y) / 2 + 6).toFixed(1));
      },
    );
  }

  /** @param {string} one @param {string} other */
  #created(one, other) {
    const keydown = (/** @type {KeyboardEvent} */ event) =>
      event.key === "Enter" && this.cut(one, other, event.shiftKey);
    const arrows = [draw("path", { class: "lost" }), draw("path", { class: "open" })];
    return draw("g", { class: "link", keydown }, draw("line"), draw("text", { "aria-hidden": "true" }, "✂"), ...arrows);
  }
}

/** The path of an arrow. @param {Point} from @param {Point} to */
const arrow = (from, to) => `M${from.x} ${from.y}L${to.x} ${to.y}${headAt(from, to)}`;

/** The path of an arrowhead at `to`. @param {Point} from @param {Point} to */
function headAt(from, to) {
  const back = Math.atan2(from.y - to.y, from.x - to.x);
  const corner = (/** @type {number} */ angle) => `${to.x + 10 * Math.cos(angle)} ${to.y + 10 * Math.sin(angle)}`;
  return `M${to.x} ${to.y}L${corner(back - 0.45)}L${corner(back + 0.45)}Z`;
}

/** The additional delay between two nodes in milliseconds. @param {Scene["network"]} network @param {string} one @param {string} other */
export const linkDelayMs = (network, one, other) =>
  network.slow_links?.find(([a, b]) => (a === one && b === other) || (a === other && b === one))?.[2] ?? 0;
