/** Chooses how much the page shows, as `data-view` of the body. See style/live.css.
 *
 * @import {Scene} from "./scene.js"
 */

import { change, make, write } from "./dom.js";

/** A button that adds the details, further events and the timeline. A selection adds them, too. */
export class MoreControls {
  #isRequested = false;
  #isShown = false;
  #button = make("button", { type: "button", id: "more", click: () => this.#toggle() });

  /** @param {HTMLElement} place @param {() => void} deselect */
  constructor(place, deselect) {
    this.deselect = deselect;
    place.append(this.#button);
  }

  #toggle() {
    this.#isRequested = !this.#isShown;
    this.deselect();
  }

  /** @param {Scene} scene @param {{isRecorded: boolean, hasSelection: boolean}} page */
  show({ player, status }, { isRecorded, hasSelection }) {
    // The past and a fork need the playback buttons, and a cluster of `tf-raft serve` is for operators.
    const isNeeded = !player.live || status?.kind === "fork" || status?.can_break === false;
    this.#isShown = isNeeded || hasSelection || this.#isRequested;
    const liveView = this.#isShown ? "full" : "simple";
    change(document.body, "data-view", isRecorded ? "replay" : liveView);
    change(this.#button, "hidden", isNeeded);
    write(this.#button, this.#isShown ? "Fewer controls" : "More controls");
  }
}
