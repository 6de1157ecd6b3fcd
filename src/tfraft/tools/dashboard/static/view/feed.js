/** The list of events up to the current position.
 *
 * @import {Moment} from "../model/types.js"
 * @import {Scene} from "./scene.js"
 */

import { countUpTo } from "../model/binary_search.js";
import { DETAILS } from "../model/notable_events.js";
import { formatTime, hueOf } from "../text/format.js";
import { arrange, change, make, scrollToEnd, showWholeRows, write } from "./dom.js";
import { why } from "./why.js";

const SHOWN = 60;
/** These are reached with the arrow keys. With Tab, it would take over a hundred presses to get past the list. */
const CONTROLS = "button, summary";

/** Scrolls to new events automatically, unless the user has scrolled up. */
export class FeedView {
  #list = make("ol", { "aria-label": "Events", tabindex: 0 });
  /** Whether the list scrolls automatically. */
  #follows = true;
  #all = make("input", { type: "checkbox" });
  /** @type {unknown} */
  #last = null;
  /** @type {unknown} */
  #lastRefusal;
  #wasBrief = false;

  /** @param {HTMLElement} place */
  constructor(place) {
    this.#all.addEventListener("change", () => (this.#last = null));
    this.#list.addEventListener("keydown", (event) => walk(this.#list, event));
    const isAtEnd = () => this.#list.scrollHeight - this.#list.scrollTop - this.#list.clientHeight < 40;
    let height = 0;
    this.#list.addEventListener("scroll", () => {
      // A change of size scrolls the list, too.
      if (this.#list.clientHeight === height) this.#follows = isAtEnd();
    });
    new ResizeObserver(() => {
      height = this.#list.clientHeight;
      if (this.#follows) scrollToEnd(this.#list);
    }).observe(this.#list);
    showWholeRows(this.#list);
    const all = make("label", { class: "hint" }, this.#all, " every step");
    place.append(make("header", {}, make("h2", {}, "recent events"), all), make("div", { role: "log" }, this.#list));
  }

  /** @param {Scene} scene */
  show(scene) {
    const isBrief = document.body.dataset.view === "simple";
    const told = this.#all.checked && !isBrief ? everyStep(scene) : notableEvents(scene, isBrief);
    const newest = told[told.length - 1];
    const lastRefusal = scene.refusals?.at(-1);
    if (newest === this.#last && lastRefusal === this.#lastRefusal && isBrief === this.#wasBrief) return;
    this.#wasBrief = isBrief;
    this.#lastRefusal = lastRefusal;
    this.#last = newest;
    arrange(
      this.#list,
      told,
      (moment) => moment,
      (moment) => line(moment, scene),
      (item, moment) => write(item.getElementsByClassName("refusal")[0], refusalIn(moment, scene)),
    );
    if (this.#follows) scrollToEnd(this.#list);
  }
}

/** Move the focus with ↑ and ↓, starting at the latest event. @param {Element} list @param {KeyboardEvent} event */
function walk(list, event) {
  if (event.key !== "ArrowUp" && event.key !== "ArrowDown") return;
  const all = /** @type {HTMLElement[]} */ ([...list.querySelectorAll(CONTROLS)]);
  const controls = all.filter((control) => control.offsetParent);
  const row = controls.findIndex((control) => control === event.target);
  const next = row < 0 ? controls.at(-1) : controls[row + (event.key === "ArrowUp" ? -1 : 1)];
  if (!next) return;
  event.preventDefault();
  next.focus();
}

/** @param {Scene} scene @param {boolean} isBrief */
function notableEvents({ history, player }, isBrief) {
  let { moments } = history.notableEvents;
  if (isBrief) moments = moments.filter(({ event, isLoss }) => isLoss || !DETAILS.has(event.action));
  const count = countUpTo(moments, player.at, (moment) => moment.at);
  return moments.slice(Math.max(0, count - SHOWN), count);
}

/** @param {Scene} scene */
function everyStep({ history, count }) {
  return history.moments.slice(Math.max(0, count - 2 * SHOWN), count).filter(({ event }) => event.text);
}

/** @param {Moment} moment @param {Scene} scene */
function line(moment, { history, player, world }) {
  const { event } = moment;
  const term = event.state?.term ?? event.message?.term ?? world.nodes[event.node ?? ""]?.term ?? 0;
  const time = make("button", {
    type: "button",
    class: "quiet",
    title: "Go there",
    click: () => player.seek(moment.at, history),
  });
  write(time, formatTime(event.t, history.header.started_at));
  const item = make(
    "li",
    { "data-hue": hueOf(term), "data-action": event.action, "data-time": time.textContent },
    time,
    make("div", {}, event.text ?? "", make("span", { class: "refusal" }), why(event.section)),
  );
  change(item, "data-node", event.node);
  for (const control of item.querySelectorAll(CONTROLS)) change(control, "tabindex", -1);
  return item;
}

/** A remark for the event in which a leader appends a refused command. @param {Moment} moment @param {Scene} scene */
function refusalIn({ event: { action, log } }, { refusals }) {
  if (action !== "ClientRequest" || !log) return "";
  const refusal = refusals?.find(({ index, term }) => log.terms[index - log.from] === term);
  return refusal ? ` ✗ entry ${refusal.index} refused: ${refusal.error}` : "";
}
