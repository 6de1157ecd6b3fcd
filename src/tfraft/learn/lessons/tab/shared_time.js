/** Decides whether time passes in a worker. It stands still while a lesson holds it, while no tab shows it, and
 * while a tab catches up with its events.
 *
 * A tab shares this object with its forks, because their clusters run in the same worker.
 */

/** Dispatches `change` when `isRunning` has changed. */
export class SharedTime extends EventTarget {
  isRunning = true;
  #isHeld = false;
  #isCatchingUp = false;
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

  /**
   * Stop time until the page has read what the worker has sent. Otherwise a slow page would fall ever further behind.
   *
   * @param {() => Promise<unknown>} roundTrip  Its reply comes after all earlier messages of the worker.
   */
  async catchUp(roundTrip) {
    if (this.#isCatchingUp || !this.isRunning) return;
    this.#isCatchingUp = true;
    this.#update();
    await roundTrip();
    this.#isCatchingUp = false;
    this.#update();
  }

  #update() {
    const isRunning = !this.#isHeld && !this.#isCatchingUp && this.#pages.some((page) => !page.hidden);
    if (isRunning === this.isRunning) return;
    this.isRunning = isRunning;
    this.#worker.postMessage({ isRunning });
    this.dispatchEvent(new Event("change"));
  }
}
