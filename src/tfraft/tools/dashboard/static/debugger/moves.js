/** The messages on their way and the clients' requests, with the buttons that leave the recorded run.
 *
 * @import {Controls, Details, SentMessage} from "./types.js"
 */

import { make, write } from "../view/dom.js";
import { button, eventLink, hint, part, refill } from "./panels.js";

export class MovePanel {
  #server = "s1";
  #inFlight = make("ol", { id: "in-flight" });
  #earlier = make("ol");
  #requests = make("ol", { id: "requests" });

  /** @param {HTMLElement} place @param {Controls} controls */
  constructor(place, controls) {
    this.controls = controls;
    const verb = make("select", { "aria-label": "Command" }, ...["APPEND", "GET", "SET"].map((one) => new Option(one)));
    const key = make("input", { value: "x", size: 4, maxlength: 20, "aria-label": "Key" });
    const send = () =>
      controls.move({ action: "request", server: this.#server, verb: verb.value, key: key.value || "x" });
    this.send = button("", send, "Each write gets a letter of its own as its text");
    const wait = button("Let 100 ms pass", () => controls.move({ action: "wait" }));
    const heal = button("Heal all links", () => controls.move({ action: "heal" }));
    const audit = button(
      "Heal and check",
      () => controls.move({ action: "audit" }),
      "Heal all links, restart servers unless a majority is running, and require progress",
    );
    place.append(
      make("div", { class: "buttons" }, wait, heal, audit, verb, key, this.send),
      part("Messages on their way", this.#inFlight),
      make("details", {}, make("summary", { class: "hint" }, "Earlier messages, the latest first"), this.#earlier),
      part("Requests, the latest first", this.#requests),
    );
  }

  /** @param {Details} details @param {string} server */
  show({ in_flight, earlier, requests }, server) {
    this.#server = server;
    write(this.send, `Send to ${server}`);
    const flying = in_flight.map((one) => this.#message(one, ["Deliver", "Drop", "Duplicate"]));
    refill(this.#inFlight, ...flying, !flying.length && make("li", {}, hint("None.")));
    refill(this.#earlier, ...earlier.map((one) => this.#message(one, ["Deliver"])));
    const rows = requests.map(({ number, text, sent_in, answered_in, result }) =>
      make(
        "li",
        {},
        make("code", {}, answered_in ? `${text} → ${result}` : `${text} (no answer yet)`),
        eventLink("sent in", sent_in, this.controls),
        answered_in !== null && eventLink("answered in", answered_in, this.controls),
        button(`Again to ${server}`, () => this.controls.move({ action: "repeat", server, number })),
      ),
    );
    refill(this.#requests, ...rows.reverse());
  }

  /** @param {SentMessage} message @param {string[]} actions */
  #message({ number, from, to, text, sent_in, is_cut }, actions) {
    return make(
      "li",
      {},
      make("code", { title: text }, `${from} → ${to}${is_cut ? " (link cut)" : ""} ${text}`),
      eventLink("sent in", sent_in, this.controls),
      ...actions.map((action) => button(action, () => this.controls.move({ action: action.toLowerCase(), number }))),
    );
  }
}
