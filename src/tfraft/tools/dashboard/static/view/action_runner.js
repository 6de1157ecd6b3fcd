/** Performs the user's actions, and shows the result.
 *
 * @import {FaultButton, Request} from "../server/actions.js"
 */

import { asCurl, ask } from "../server/api.js";
import { byId, change, make, write } from "./dom.js";

/** Sends all requests that change something. */
export class ActionRunner {
  #outcome = make("p", { class: "outcome", role: "status", hidden: true });
  #dialog = /** @type {HTMLDialogElement} */ (byId("confirm"));
  /** Whether every action needs a confirmation, because this is not a test cluster. */
  confirmsAll = true;
  /** The operations that the server permits. @type {Set<string>} */
  offered = new Set();
  /** The buttons of those that are faults. @type {FaultButton[]} */
  faultButtons = [];

  /** @param {HTMLElement} place @param {() => void} done  Called after each request. */
  constructor(place, done) {
    this.done = done;
    place.append(this.#outcome);
  }

  /**
   * Send a request and show the result. Actions that cannot be undone need a confirmation.
   *
   * @param {Request} request
   * @param {string} title
   * @param {string} consequence
   * @param {boolean} [forever]
   */
  async run(request, title, consequence, forever = false) {
    if ((forever || this.confirmsAll) && !(await this.#confirm(request, title, consequence))) return;
    this.showOutcome(`${title} …`);
    try {
      const { text } = await ask(...request);
      this.showOutcome(text ?? `${title}: done.`);
    } catch (error) {
      this.showOutcome(error instanceof Error ? error.message : String(error), true);
    }
    this.done();
  }

  /**
   * Show a dialog.
   *
   * @param {string} title
   * @param {string} text
   * @param {string} [command]  A command for the terminal.
   */
  showDialog(title, text, command) {
    this.#dialog.replaceChildren(
      make(
        "form",
        { method: "dialog" },
        make("h2", {}, title),
        make("p", {}, text),
        command && toCopy(command),
        make("menu", {}, make("button", { class: "strong" }, "Close")),
      ),
    );
    this.#dialog.showModal();
  }

  /** @param {string} text @param {boolean} [failed] */
  showOutcome(text, failed = false) {
    write(this.#outcome, text);
    change(this.#outcome, "data-failed", failed);
    change(this.#outcome, "hidden", !text);
  }

  /** @param {Request} request @param {string} title @param {string} consequence @returns {Promise<boolean>} */
  #confirm(request, title, consequence) {
    this.#dialog.replaceChildren(
      make(
        "form",
        { method: "dialog" },
        make("h2", {}, `${title}?`),
        make("p", {}, consequence),
        toCopy(asCurl(...request)),
        make(
          "menu",
          {},
          make("button", { value: "" }, "Cancel"),
          make("button", { value: "yes", class: "strong" }, title),
        ),
      ),
    );
    this.#dialog.returnValue = "";
    this.#dialog.showModal();
    return new Promise((done) =>
      this.#dialog.addEventListener("close", () => done(this.#dialog.returnValue === "yes"), { once: true }),
    );
  }
}

/** A command for the terminal, with a button that copies it. @param {string} command */
function toCopy(command) {
  const click = () => void navigator.clipboard?.writeText(command);
  return make(
    "p",
    { class: "curl" },
    make("code", {}, command),
    make("button", { type: "button", class: "quiet", click }, "copy"),
  );
}
