/** Cutting links with the pointer: a line between two nodes cuts their link, or slows it with Shift; a line across the
 * picture partitions the cluster.
 *
 * @import {Preview} from "../server/status.js"
 * @import {Point, Ring} from "./ring.js"
 */

import { describePartition } from "../text/consequences.js";
import { change, draw, make, write } from "./dom.js";
import { nodeAt, sides } from "./ring.js";

/**
 * @typedef {object} CutHandlers
 * @property {(one: string, other: string, isSlowed: boolean) => void} link  Cut the link, or only slow it down.
 * @property {(groups: [string[], string[]]) => void} groups
 * @property {(groups: [string[], string[]]) => Promise<Preview | undefined>} preview  Ask for the effect of this partition.
 */

/** Minimum length of a line; anything shorter is a click. */
const LEAST_LENGTH = 30;

/** Handles pointer events on the picture. */
export class CutGesture {
  #allowed = false;
  /** @type {{start: Point, from: string | null} | null} */
  #drawing = null;
  /** The groups that the line divides, and their effect once it is known. @type {{sides: string, preview?: Preview} | null} */
  #asked = null;
  #line = draw("line", { class: "cut-line" });
  #preview = make("p", { class: "cut-preview", hidden: true });

  /**
   * @param {SVGSVGElement} svg  Its parent also gets the text.
   * @param {SVGGElement} layer
   * @param {() => Ring} ring
   * @param {CutHandlers} cuts
   */
  constructor(svg, layer, ring, cuts) {
    this.svg = svg;
    this.ring = ring;
    this.cuts = cuts;
    layer.append(this.#line);
    svg.after(this.#preview);
    this.#hide();
    svg.addEventListener("pointerdown", (event) => this.#begin(event));
    svg.addEventListener("pointermove", (event) => this.#move(event));
    svg.addEventListener("pointerup", (event) => this.#end(event));
    svg.addEventListener("pointercancel", () => this.#hide());
  }

  /** @param {boolean} allowed */
  allow(allowed) {
    if (allowed === this.#allowed) return;
    this.#allowed = allowed;
    change(this.svg, "data-cuttable", allowed);
    if (!allowed) this.#hide();
  }

  /** @param {PointerEvent} event */
  #begin(event) {
    if (!this.#allowed || event.button) return;
    event.preventDefault(); // Otherwise text would be selected.
    const start = this.#pointOf(event);
    this.#drawing = { start, from: nodeAt(this.ring(), start) };
  }

  /** @param {PointerEvent} event */
  #move(event) {
    if (!this.#drawing) return;
    const { start, from } = this.#drawing;
    const end = this.#pointOf(event);
    if (Math.hypot(end.x - start.x, end.y - start.y) < LEAST_LENGTH) return;
    this.svg.setPointerCapture(event.pointerId);
    for (const [name, value] of Object.entries({ x1: start.x, y1: start.y, x2: end.x, y2: end.y }))
      change(this.#line, name, value);
    change(this.#line, "visibility", "visible");
    change(this.#preview, "hidden", null);
    write(this.#preview, this.#describe(from, start, end, event.shiftKey));
  }

  /** @param {string | null} from @param {Point} start @param {Point} end @param {boolean} isSlowed */
  #describe(from, start, end, isSlowed) {
    const ring = this.ring();
    if (from) {
      const to = nodeAt(ring, end);
      return to && to !== from ? `${isSlowed ? "slow" : "cut"} ${from} – ${to}` : "to another node …";
    }
    const groups = sides(ring.places, start, end);
    if (this.#asked?.sides !== JSON.stringify(groups)) void this.#ask(groups);
    return describePartition(groups, this.#asked?.preview);
  }

  /** Show the effect of these groups, unless the line has moved on meanwhile. @param {[string[], string[]]} groups */
  async #ask(groups) {
    const asked = { sides: JSON.stringify(groups) };
    this.#asked = asked;
    if (groups.some((group) => !group.length)) return;
    const preview = await this.cuts.preview(groups).catch(() => undefined); // The sides are then shown alone.
    if (this.#asked !== asked) return;
    this.#asked.preview = preview;
    write(this.#preview, describePartition(groups, preview));
  }

  /** @param {PointerEvent} event */
  #end(event) {
    if (!this.#drawing) return;
    const { start, from } = this.#drawing;
    const end = this.#pointOf(event);
    this.#hide();
    if (Math.hypot(end.x - start.x, end.y - start.y) < LEAST_LENGTH) return;
    const to = nodeAt(this.ring(), end);
    if (from && to && to !== from) this.cuts.link(from, to, event.shiftKey);
    if (from) return;
    const groups = sides(this.ring().places, start, end);
    if (groups.every((group) => group.length)) this.cuts.groups(groups);
  }

  #hide() {
    this.#drawing = null;
    this.#asked = null;
    change(this.#line, "visibility", "hidden");
    change(this.#preview, "hidden", true);
  }

  /** @param {PointerEvent} event @returns {Point} */
  #pointOf({ clientX, clientY }) {
    const { left, top } = this.svg.getBoundingClientRect();
    return { x: clientX - left, y: clientY - top };
  }
}
