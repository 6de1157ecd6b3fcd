/** The list of events, with the buttons that step through it, and a search.
 *
 * @import {Controls, EventRow, Run} from "./types.js"
 */

import { arrange, byId, change, make, write } from "../view/dom.js";
import { button, refill } from "./panels.js";

/** The number of rows before and after the present event. A run can have tens of thousands. */
const AROUND = 150;

export class EventList {
  /** @type {[EventRow[], number, string, Run | null]} */
  #shown = [[], 1, "s1", null];
  #search = make("input", {
    type: "search",
    placeholder: "Only events and prints with this text",
    "aria-label": "Filter the events",
    input: () => this.show(...this.#shown),
    keydown: (event) => event.key === "Enter" && this.step(event.shiftKey ? -1 : 1, false),
  });
  #slider = make("input", { type: "range", min: 1, "aria-label": "Event" });

  /** @param {Controls} controls */
  constructor(controls) {
    this.controls = controls;
    this.earlier = button("", () => this.step(-1, true), "The previous event of this server (Shift ←)");
    this.later = button("", () => this.step(1, true), "The next event of this server (Shift →)");
    const back = button("← Back", () => this.step(-1, false), "The previous event (←)");
    const next = button("Next →", () => this.step(1, false), "The next event (→)");
    this.#slider.addEventListener("input", () => controls.goTo(Number(this.#slider.value)));
    this.#slider.addEventListener("pointerup", () => byId("rows").focus());
    byId("steps").append(make("div", { class: "buttons" }, this.earlier, back, next, this.later), this.#slider);
    byId("search").append(this.#search);
  }

  /** Go to the next or previous event in the list. @param {-1 | 1} direction @param {boolean} isOfServer */
  step(direction, isOfServer) {
    const [events, at, server] = this.#shown;
    const numbers = this.#listed().filter((one) => !isOfServer || events[one - 1].server === server);
    const next = direction > 0 ? numbers.find((one) => one > at) : numbers.reverse().find((one) => one < at);
    if (next) this.controls.goTo(next);
  }

  /** @param {EventRow[]} events @param {number} at @param {string} server @param {Run | null} run */
  show(events, at, server, run) {
    this.#shown = [events, at, server, run];
    write(this.earlier, `← ${server}`);
    write(this.later, `${server} →`);
    this.#slider.max = String(events.length);
    this.#slider.value = String(at);
    const marks = run?.marks ?? [];
    refill(
      byId("marks"),
      ...marks.map(([name, event]) => button(`${name}: ${event}`, () => this.controls.goTo(event))),
    );
    const numbers = this.#listed();
    const place = numbers.indexOf(at);
    arrange(
      byId("rows"),
      numbers.slice(Math.max(place - AROUND, 0), place + AROUND),
      (number) => events[number - 1],
      (number) => this.#row(number, events[number - 1]),
      (row, number) => {
        change(row, "aria-current", number === at && "step");
        change(row, "data-mark", marks.find(([, event]) => event === number)?.[0]);
        change(row, "data-own", number > (run?.left_at ?? Infinity));
      },
    );
    // Unlike scrollIntoView, this does not move the whole page on a phone.
    const [list, row] = [byId("rows"), byId("rows").querySelector("[aria-current]")];
    const top = row ? row.offsetTop - list.scrollTop : 0;
    if (top < 0 || top + row?.offsetHeight > list.clientHeight) list.scrollTop += top - list.clientHeight / 2;
  }

  /** The numbers of the events that match the search, and that of the present one. */
  #listed() {
    const [events, at] = this.#shown;
    const wanted = this.#search.value.trim().toLowerCase();
    return events.flatMap(({ title, result, printed }, row) =>
      !wanted || row + 1 === at || `${title} ${result} ${printed}`.toLowerCase().includes(wanted) ? [row + 1] : [],
    );
  }

  /** @param {number} number @param {EventRow} event */
  #row(number, { server, title, result, printed }) {
    return make(
      "li",
      { "data-fault": !server, click: () => this.controls.goTo(number) },
      make("span", { class: "hint" }, String(number)),
      make("span", {}, title, result && make("b", {}, ` · ${result}`), printed && make("samp", {}, printed)),
    );
  }
}
