/** What a server has received, printed and done in an event, and its state afterwards.
 *
 * @import {Child} from "../view/dom.js"
 * @import {Controls, Details, ServerState, ValueRow} from "./types.js"
 */

import { change, make } from "../view/dom.js";

/** @param {string} text @param {() => void} click @param {string} [title] */
export function button(text, click, title) {
  return make("button", { type: "button", click, title }, text);
}

/** A link to an event. @param {string} text @param {number} event @param {Controls} controls */
export function eventLink(text, event, controls) {
  return make("button", { type: "button", class: "jump", click: () => controls.goTo(event) }, `${text} ${event}`);
}

/** Replace the content of an element. The focus stays on a button with the same text. @param {HTMLElement} place @param {...Child} children */
export function refill(place, ...children) {
  const focused = place.contains(document.activeElement) ? document.activeElement?.textContent : null;
  place.replaceChildren(...make("div", {}, ...children).childNodes);
  [...place.querySelectorAll("button")].find((one) => one.textContent === focused)?.focus({ preventScroll: true });
}

/** @param {HTMLElement} place @param {Details} details @param {Controls} controls */
export function showEvent(place, { number, ms, title, result, received, error, printed, input, actions }, controls) {
  const actionRows = actions.map(({ text, message }) =>
    make(
      "li",
      {},
      make("details", {}, make("summary", {}, text)),
      ...(message?.arrives_in ?? []).map((event) => eventLink("arrives in", event, controls)),
      message?.arrives_in.length === 0 && make("span", { class: "hint" }, "does not arrive"),
    ),
  );
  const actionList = actions.length ? make("ol", {}, ...actionRows) : hint("None.");
  refill(
    place,
    make("h2", {}, `${number}. ${title}`),
    make(
      "p",
      { class: "hint" },
      `at ${(ms / 1000).toFixed(2)} s${result && ` · ${result}`}`,
      received && eventLink("sent in", received.sent_in, controls),
      received && make("kbd", {}, "S"),
    ),
    error && make("p", { class: "error" }, error),
    input.length > 0 && !error && part("Actions", make("div", { id: "actions" }, actionList)),
    printed && part("Your prints", make("pre", { id: "printed" }, printed)),
    input.length > 0 && part("Input (now is its own clock, which a scene can stop)", values(input)),
  );
}

/**
 * @param {HTMLElement} place @param {Details} details @param {ServerState} server
 * @param {boolean} isPython @param {Controls} controls
 */
export function showServer(
  place,
  { servers },
  { name, role, timers, variables, saved, shows_log },
  isPython,
  controls,
) {
  const tabs = servers.map((one) => button(one.name, () => controls.select(one.name)));
  tabs.forEach((tab, row) => change(tab, "aria-pressed", String(servers[row].name === name)));
  const move = (/** @type {string} */ text, /** @type {string} */ action, number = 0) =>
    button(text, () => controls.move({ action, server: name, number }));
  const isUp = role !== "down";
  const noVariables = isUp
    ? "To see them here, add `state` to your answers."
    : "See the earlier events of this server.";
  const noLog = isPython ? "return it from on_inspect()" : "add `log` and `commit_index` to your answers";
  refill(
    place,
    make("header", {}, make("div", { class: "buttons" }, ...tabs), make("h2", {}, `${role} after this event`)),
    make(
      "div",
      { class: "buttons" },
      isUp ? move("Crash", "crash") : move("Restart", "restart"),
      move("Cut off", "isolate"),
      ...timers.map(([timer, ms], number) => move(`Fire ${timer} (in ${ms} ms)`, "fire", number)),
    ),
    isUp && !timers.length && make("p", { class: "error" }, `${name} has no timer, so only a message can wake it.`),
    isUp && !shows_log && hint(`To see the log, and to find mistakes closer to their cause, ${noLog}.`),
    part(
      isUp ? "Your variables" : "Your variables before it stopped",
      variables.length ? values(variables) : hint(noVariables),
    ),
    part("Saved", saved.length ? values(saved) : hint("Nothing yet.")),
  );
}

/** @param {string} title @param {...Child} children */
export function part(title, ...children) {
  return make("div", { class: "part" }, make("h3", {}, title), ...children);
}

/** @param {string} text */
export function hint(text) {
  return make("p", { class: "hint" }, text);
}

/** @param {ValueRow[]} rows */
function values(rows) {
  const cells = rows.flatMap(({ path, text, before }) => [
    make("dt", {}, path),
    before === null
      ? make("dd", {}, text)
      : make("dd", {}, before && make("del", {}, before), " ", text && make("ins", {}, text)),
  ]);
  return make("dl", {}, ...cells);
}
