/** The list of events, with the buttons that step through it, and a search.
 *
 * A series of events that only repeat earlier ones is a single row, unless the present event is one of them.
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
    const near = numbers.slice(Math.max(place - AROUND, 0), place + AROUND);
    const folds = this.#folds().filter(([first, last]) => last >= near[0] && first <= near[near.length - 1]);
    const items = [...folds, ...near].sort((one, other) => startOf(one) - startOf(other));
    arrange(
      byId("rows"),
      items,
      (item) => (Array.isArray(item) ? item : events[item - 1]),
      (item) => (Array.isArray(item) ? this.#foldRow(item) : this.#row(item, events[item - 1])),
      (row, item) => {
        const names = marks.filter(([, event]) => event === item).map(([name]) => name);
        change(row, "aria-current", item === at && "step");
        change(row, "data-mark", names.join(", ") || null);
        change(row, "data-own", startOf(item) > (run?.left_at ?? Infinity));
        if (Array.isArray(item)) change(row.children[0], "aria-expanded", String(contains(item, at)));
      },
    );
    // Unlike scrollIntoView, this does not move the whole page on a phone.
    const [list, row] = [byId("rows"), byId("rows").querySelector("[aria-current]")];
    const top = row ? row.offsetTop - list.scrollTop : 0;
    if (top < 0 || top + row?.offsetHeight > list.clientHeight) list.scrollTop += top - list.clientHeight / 2;
  }

  /** A search looks at all events, so nothing is folded then. */
  #folds() {
    return this.#search.value.trim() ? [] : (this.#shown[3]?.folds ?? []);
  }

  /** The numbers of the events that match the search and are not folded, and that of the present one. */
  #listed() {
    const [events, at] = this.#shown;
    const wanted = this.#search.value.trim().toLowerCase();
    const isListed = events.map(
      ({ title, result, printed }) => !wanted || `${title} ${result} ${printed}`.toLowerCase().includes(wanted),
    );
    for (const fold of this.#folds()) if (!contains(fold, at)) isListed.fill(false, fold[0] - 1, fold[1]);
    return events.flatMap((_, row) => (isListed[row] || row + 1 === at ? [row + 1] : []));
  }

  /** A click goes to its first event, which unfolds it, or back to the event before it. @param {[number, number]} fold */
  #foldRow(fold) {
    const [first, last] = fold;
    const toggle = () => this.controls.goTo(contains(fold, this.#shown[1]) ? first - 1 : first);
    const text = `${(last - first + 1).toLocaleString("en")} events repeat earlier ones`;
    return make("li", { class: "fold" }, button(text, toggle, `Events ${first} to ${last} differ only in details`));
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

/** @param {[number, number]} fold @param {number} event */
function contains([first, last], event) {
  return first <= event && event <= last;
}

/** The number of an event, or that of the first in a fold. @param {number | [number, number]} item */
function startOf(item) {
  return Array.isArray(item) ? item[0] : item;
}
