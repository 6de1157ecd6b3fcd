/** The text of the scene, with the numbers of its lines. */

import { byId, write } from "../../view/dom.js";

const TYPING_MS = 400;

export class Editor {
  /** @type {HTMLTextAreaElement} */
  #area = byId("text");
  #timer = 0;
  #onTyped;

  /** @param {(text: string) => void} onTyped  Called when the typing pauses. */
  constructor(onTyped) {
    this.#onTyped = onTyped;
    byId("editor").addEventListener("input", () => {
      this.#number();
      clearTimeout(this.#timer);
      this.#timer = setTimeout(() => this.finishTyping(), TYPING_MS);
    });
    byId("editor").addEventListener("scroll", () => (byId("numbers").scrollTop = this.#area.scrollTop), true);
  }

  /** Report what was typed without waiting any longer. Returns whether there was anything. */
  finishTyping() {
    if (!this.#timer) return false;
    clearTimeout(this.#timer);
    this.#timer = 0;
    this.#onTyped(this.#area.value);
    return true;
  }

  /** @param {string} text @param {string} played  The part of it whose end is scrolled into view. */
  show(text, played) {
    if (this.#timer || text === this.#area.value) return;
    // A new element has no history. Otherwise Ctrl+Z would apply an earlier edit to this other text.
    const area = /** @type {HTMLTextAreaElement} */ (this.#area.cloneNode());
    area.value = text;
    this.#area.replaceWith(area);
    this.#area = area;
    this.#number();
    const lineHeight = Number.parseFloat(getComputedStyle(area).lineHeight);
    area.scrollTop = (played.split("\n").length + 1) * lineHeight - area.clientHeight;
    byId("numbers").scrollTop = area.scrollTop;
  }

  #number() {
    const numbers = this.#area.value.split("\n").map((_, row) => row + 1);
    write(byId("numbers"), `${numbers.join("\n")}\n\n`);
  }
}
