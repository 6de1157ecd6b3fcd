/** A command line for the store, which shows the progress of each command through the cluster.
 *
 * @import {Scene} from "./scene.js"
 */

import { CommandProgress, wordsOf } from "../model/command_progress.js";
import { ask } from "../server/api.js";
import { formatDuration } from "../text/format.js";
import { arrange, change, make, write } from "./dom.js";

/**
 * @typedef {object} Request
 * @property {number} key
 * @property {string} text
 * @property {string | null} answer
 * @property {boolean} failed
 * @property {CommandProgress} progress
 */

const SHOWN = 4;
const STEPS = ["sent", "stored", "committed", "answered"];

/** Sends commands, and shows the last few with their progress. */
export class CommandLineView {
  #input = make("input", {
    type: "text",
    placeholder: 'SET greeting "hello world"',
    "aria-label": "Command",
    spellcheck: "false",
    autocapitalize: "off",
  });
  #list = make("ol", { class: "requests", "aria-live": "polite" });
  /** @type {Request[]} */
  #requests = [];
  #key = 0;
  /** @type {Scene | null} */
  #scene = null;

  /** @param {HTMLFormElement} form */
  constructor(form) {
    this.form = form;
    form.append(
      make(
        "div",
        { class: "line" },
        make("span", { "aria-hidden": "true" }, "›"),
        this.#input,
        make("button", {}, "Send"),
      ),
      this.#list,
    );
    form.addEventListener("submit", (event) => {
      event.preventDefault();
      void this.send(this.#input.value.trim());
    });
  }

  /** Forget the commands so far. */
  clear() {
    this.#requests = [];
  }

  /** @param {Scene} scene */
  show(scene) {
    this.#scene = scene;
    change(this.form, "hidden", !scene.status || !scene.present);
    for (const { progress } of this.#requests) progress.update(Object.values(scene.world.nodes));
    arrange(this.#list, this.#requests, ({ key }) => key, created, update);
  }

  /** Send a command line, and wait for its answer or error. @param {string} text */
  async send(text) {
    if (!text || !this.#scene) return;
    const words = wordsOf(text);
    /** @type {Request} */
    const request = {
      key: (this.#key += 1),
      text,
      answer: null,
      failed: false,
      progress: new CommandProgress(words, Object.values(this.#scene.history.latest.nodes)),
    };
    this.#requests = [...this.#requests, request].slice(-SHOWN);
    this.#input.value = "";
    try {
      const { reply, took_ms } = await ask("POST", "v1/commands", { command: words });
      request.answer = `${shown(reply)}${took_ms === undefined ? "" : `  · ${formatDuration(took_ms / 1000)}`}`;
    } catch (error) {
      request.failed = true;
      request.answer = error instanceof Error ? error.message : String(error);
    }
  }
}

/** @param {Request} request */
function created({ text }) {
  return make(
    "li",
    {},
    make("code", {}, text),
    make("span", { class: "steps" }, ...STEPS.map((step) => make("span", {}, step))),
    make("output", {}),
  );
}

/** @param {Element} item @param {Request} request */
function update(item, { progress, answer, failed }) {
  const { entry, holders, isCommitted } = progress;
  // The page may display the write only after its answer has arrived.
  const reached = [true, holders.length > 0, isCommitted, isCommitted && answer !== null && !failed];
  [...item.children[1].children].forEach((step, row) => change(step, "data-done", reached[row]));
  write(item.children[1].children[1], holders.length ? `stored on ${holders.join(" ")}` : "stored");
  // A read has no entry, so these steps do not apply.
  change(item.children[1], "hidden", answer !== null && !entry);
  write(item.children[2], answer ?? "…");
  change(item.children[2], "data-failed", failed);
}

/** A reply in the style of redis-cli, on one line. @param {unknown} reply @returns {string} */
function shown(reply) {
  if (reply === null || reply === undefined) return "(nil)";
  if (Array.isArray(reply)) return reply.length ? reply.map(shown).join(", ") : "(empty)";
  if (typeof reply === "object")
    return Object.entries(reply)
      .map(([name, value]) => `${name}: ${shown(value)}`)
      .join(", ");
  return typeof reply === "number" ? `(integer) ${reply}` : String(reply);
}
