/** The captions of a recorded story, with buttons for the next and previous one.
 *
 * @import {Scene} from "./scene.js"
 */

import { CAPTIONS } from "../model/timeline_marks.js";
import { byId, change, make, write } from "./dom.js";

/** Shows the text of the latest `Tell` event, or the rule that was broken. "next" plays until the following one. */
export class CaptionView {
  #place = byId("caption");
  #text = make("p", { "aria-live": "polite" });
  #number = make("span", { class: "number" });
  /** @type {Scene | null} */
  #scene = null;

  constructor() {
    this.back = make("button", { type: "button", click: () => this.#go(-1) }, "‹ back");
    this.next = make("button", { type: "button", class: "strong", click: () => this.#go(1) }, "next ›");
    this.#place.append(this.#text, make("menu", {}, this.#number, this.back, this.next));
  }

  /** @param {Scene} scene */
  show(scene) {
    this.#scene = scene;
    const { steps, step } = stepsOf(scene);
    change(this.#place, "hidden", !steps.length);
    if (!steps.length) return;
    change(this.#place, "data-kind", steps[step]?.kind);
    // A run of the museum without servers, such as one of a disk, has no picture. Its text grows instead.
    const { source, servers } = scene.history.header;
    const first = source === "museum" && !servers.length ? 0 : step;
    const texts = steps.slice(Math.max(first, 0), step + 1).map(({ text }) => text);
    write(this.#text, texts.join("\n\n") || scene.history.header.title);
    write(this.#number, `${step + 1} of ${steps.length}`);
    const isLast = step === steps.length - 1 && scene.player.at >= scene.history.ends;
    change(this.back, "disabled", step <= 0 && scene.player.at <= scene.history.begins);
    change(this.next, "disabled", isLast);
    write(this.next, scene.player.playing && scene.player.until !== null ? "skip ›" : "next ›");
  }

  /** @param {-1 | 1} direction */
  #go(direction) {
    if (!this.#scene) return;
    const { player, history } = this.#scene;
    const { steps, step } = stepsOf(this.#scene);
    const next = steps[step + 1]?.at ?? history.ends;
    if (direction < 0) player.seek(steps[Math.max(step - 1, 0)].at, history);
    else if (player.playing && player.until !== null) player.seek(next, history);
    player.playing = direction > 0 && player.at < next;
    player.until = player.playing ? next : null;
  }
}

/** The captions, and the index of the current one. @param {Scene} scene */
function stepsOf({ history, player }) {
  const steps = history.marks.marks.filter((mark) => CAPTIONS.has(mark.kind));
  return { steps, step: steps.findLastIndex((mark) => mark.at <= player.at) };
}
