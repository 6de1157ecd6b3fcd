/** Shows the diagnoses of the doctor: problems, causes and remedies. */

import { ask } from "../server/api.js";
import { arrange, change, make, write } from "./dom.js";

/** Interval of updates, which need a request to every node. */
const EVERY_MS = 5000;

/**
 * @typedef {object} Diagnosis
 * @property {string} name
 * @property {"critical" | "warning" | "note"} severity
 * @property {string} what
 * @property {string} why
 * @property {string} remedy
 */

/** Hidden if there are no problems. */
export class DoctorView {
  #list = make("dl", {});
  element = make("section", { class: "card doctor", "aria-label": "Doctor", hidden: true }, this.#list);
  #askedAt = -EVERY_MS;

  /** Request the diagnoses, if the tab is visible and the last ones are old. */
  async renew() {
    const isSeen = document.body.dataset.tab === "operate";
    if (!isSeen || performance.now() - this.#askedAt < EVERY_MS) return;
    this.#askedAt = performance.now();
    try {
      this.#show((await ask("GET", "v1/doctor")).diagnoses);
    } catch {
      // Keep the old diagnoses; the page displays the age of its data.
    }
  }

  /** @param {Diagnosis[]} diagnoses */
  #show(diagnoses) {
    change(this.element, "hidden", !diagnoses.length);
    arrange(
      this.#list,
      diagnoses,
      ({ name, what }) => `${name} ${what}`,
      () => make("div", {}, make("dt", {}), make("dd", {}), make("dd", { class: "remedy" })),
      (item, { severity, what, why, remedy }) => {
        change(item, "data-severity", severity);
        [what, why, remedy].forEach((text, row) => write(/** @type {Element} */ (item.children[row]), text));
      },
    );
  }
}
