/** Decides whether time passes in a worker. It stands still while a lesson holds it, and while no tab shows it.
 *
 * A tab shares this object with its forks, because their clusters run in the same worker.
 */

/** Dispatches `change` when `isRunning` has changed. */
export class SharedTime extends EventTarget {
  isRunning = true;
  #isHeld = false;
  /** A page that has been closed counts as hidden. @type {Document[]} */
  #pages = [];
  #worker;

  /** @param {Worker} worker */
  constructor(worker) {
    super();
    this.#worker = worker;
  }

  /** Let time pass while this page is visible. @param {Document} page */
  addPage(page) {
    this.#pages.push(page);
    page.addEventListener("visibilitychange", () => this.#update());
    this.#update();
  }

  /** Stop time even for visible pages, or release it. @param {boolean} isHeld */
  setHeld(isHeld) {
    this.#isHeld = isHeld;
    this.#update();
  }

  #update() {
    const isRunning = !this.#isHeld && this.#pages.some((page) => !page.hidden);
    if (isRunning === this.isRunning) return;
    this.isRunning = isRunning;
    this.#worker.postMessage({ isRunning });
    this.dispatchEvent(new Event("change"));
  }
}
