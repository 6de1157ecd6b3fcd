/** A line above the picture that shows what the page waits for, with a progress bar. */

const megabytes = (/** @type {number} */ bytes) => (bytes / 1e6).toFixed(0);
/** The size of Python and its packages. */
const DOWNLOAD_BYTES = Number(
  document.querySelector('meta[name="tfraft-download"]')?.getAttribute("content") ?? Infinity,
);
/** Python starts when everything is loaded; this share of the time is then over. */
const LOADED = 0.6;

export class Progress {
  #place = document.createElement("p");
  #words = document.createElement("span");
  #bar = document.createElement("progress");
  #before;
  #after;

  /** @param {string} before  What the page does. @param {string} [after]  What the reader can do until then. */
  constructor(before, after = "") {
    this.#before = before;
    this.#after = after;
    this.#place.className = "progress";
    this.#place.setAttribute("role", "status");
    this.#place.append(this.#words, " ", this.#bar);
    document.querySelector(".banners")?.prepend(this.#place);
    this.show("", 0);
  }

  /** Give the line another CSS class. @param {string} name */
  mark(name) {
    this.#place.classList.add(name);
  }

  /** @param {string} state  A sentence. @param {number} share */
  show(state, share) {
    this.#words.textContent = [this.#before, state, this.#after].filter(Boolean).join(" ");
    this.#bar.value = share;
  }

  /** Show a message of a worker about loading Python. @param {{loaded?: number, state?: string}} message */
  showLoading({ loaded, state }) {
    if (loaded)
      this.show(
        `${megabytes(loaded)} of ${megabytes(DOWNLOAD_BYTES)} MB loaded.`,
        (LOADED * Math.min(loaded, DOWNLOAD_BYTES)) / DOWNLOAD_BYTES,
      );
    else if (state === "python") this.show("Python is starting.", LOADED + 0.1);
  }

  /** Replace the line by something else. @param {...(Node | string)} content  Nothing removes it. */
  end(...content) {
    if (content.length) this.#place.replaceChildren(...content);
    else this.#place.remove();
  }
}
