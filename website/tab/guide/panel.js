/** The introduction and the lessons beside the cluster: one step at a time, which continues when the reader has done it.
 *
 * `#introduction` and `#lesson=3` open them.
 *
 * @import {Scene} from "../../view/scene.js"
 * @import {Cluster} from "./cluster.js"
 * @import {Action, Step} from "./steps.js"
 */

import { app } from "../../app.js";
import { ask } from "../../server/api.js";
import { byId, change, make, write } from "../../view/dom.js";
import { clusterOf } from "./cluster.js";
import { EXERCISES } from "./exercises.js";
import { INTRODUCTION } from "./introduction.js";
import { heal, resume, start } from "./steps.js";

/** @typedef {{title: string, pages: string[]}} Lesson  The pages are HTML. */
/** @type {Lesson[]} */
const LESSONS = await (await fetch(new URL("lessons.json", import.meta.url))).json();
const TITLES = ["Raft in three minutes", ...LESSONS.map(({ title }) => title)];

/** Time between two looks at the cluster. */
const LOOK_EVERY_MS = 100;
/** Time for a repair, before it is tried again. */
const REPAIR_MS = 5000;

/** What the address asks for: the number of a lesson, 0 for the introduction, or null. */
function chosen() {
  const lesson = /^#lesson=(\d+)$/.exec(location.hash);
  if (lesson && LESSONS[Number(lesson[1]) - 1]) return Number(lesson[1]);
  return location.hash === "#introduction" ? 0 : null;
}

/** The inverse of `chosen`. @param {number} lesson */
const hashOf = (lesson) => (lesson ? `#lesson=${lesson}` : "#introduction");

/** @param {number} number @returns {Step[]} */
function stepsOf(number) {
  if (number === 0) return INTRODUCTION;
  return [...LESSONS[number - 1].pages.map((html) => ({ html })), ...EXERCISES[number]];
}

/** A part of the page, like those in view/. */
class Guide {
  #title = make("h2", {});
  #choice = make("select", { "aria-label": "Lesson", change: () => this.#go(Number(this.#choice.value)) });
  #place = make("span", { class: "place" });
  #text = make("div", { class: "text", "aria-live": "polite" });
  #solution = make("p", {});
  #remark = make("p", { class: "remark", role: "status" });
  #outcome = make("p", { class: "outcome", role: "alert" });
  #solver = make("button", { type: "button", click: () => void this.#solve() }, "Do it for me");
  #details = make("details", {}, make("summary", {}, "Show how"), this.#solution, this.#solver);
  #back = make("button", { type: "button", click: () => this.#enter(this.#step - 1, true) }, "‹ back");
  #next = make("button", { type: "button", click: () => this.#forward() });
  #panel = make(
    "section",
    { id: "guide", class: "card", "aria-label": "Learn Raft", hidden: true },
    make(
      "header",
      {},
      make("div", { class: "choice" }, this.#title, this.#choice),
      make(
        "button",
        { type: "button", class: "quiet", "aria-label": "Close the lesson", click: () => this.#close() },
        "✕",
      ),
    ),
    this.#text,
    this.#remark,
    this.#details,
    this.#outcome,
    make("menu", {}, this.#place, this.#back, this.#next),
  );

  /** 0 is the introduction. @type {number | null} */
  #lesson = null;
  /** @type {Step[]} */
  #steps = [];
  #step = 0;
  /** The state at the beginning of the step; null until it has begun. @type {Cluster | null} */
  #then = null;
  /** The state at the beginning of the step before. @type {Cluster | null} */
  #before = null;
  /** @type {Cluster | null} */
  #now = null;
  #lookedAt = 0;
  #repairedAt = -Infinity;
  /** Whether the reader went back to this step, and has done it already. */
  #isReview = false;
  /** The texts that depend on the cluster, by step. They do not change when the reader goes back. @type {string[]} */
  #told = [];

  constructor() {
    this.#choice.append(...TITLES.map((title, number) => new Option(title, String(number))));
    byId("inspector").before(this.#panel);
    addEventListener("hashchange", () => this.open());
    this.open();
  }

  /** Open what the address asks for. */
  open() {
    const lesson = chosen();
    if (lesson === null) return;
    // The introduction is about three servers, which is the default.
    if (lesson === 0 && location.search) return void (location.search = "");
    this.#lesson = lesson;
    this.#choice.value = String(lesson);
    write(this.#title, `${TITLES[lesson]} ▾`);
    this.#steps = stepsOf(lesson);
    document.body.dataset.guide = lesson ? "lesson" : "introduction";
    this.#told = [];
    change(this.#panel, "hidden", false);
    this.#enter(0);
  }

  /** Called for each frame of the page. @param {Scene} scene */
  show(scene) {
    const now = performance.now();
    // The way back to the present must be visible.
    change(document.body, "data-past", scene.hasServer && !scene.present);
    if (this.#lesson === null || !scene.present || now - this.#lookedAt < LOOK_EVERY_MS) return;
    this.#lookedAt = now;
    // A bug that was played has replaced the address of the lesson.
    if (!location.hash) history.replaceState(null, "", hashOf(this.#lesson));
    this.#now = clusterOf(scene, app.page.client.isWaiting);
    const step = this.#steps[this.#step];
    if (!this.#then) this.#begin(step, this.#now);
    else if (!this.#isReview && step.done?.(this.#now, this.#then)) this.#enter(this.#step + 1);
    else write(this.#remark, step.remark?.(this.#now, this.#then) ?? "");
  }

  /** @param {number} lesson */
  #go(lesson) {
    location.hash = hashOf(lesson);
  }

  #close() {
    this.#lesson = null;
    delete document.body.dataset.guide;
    change(this.#panel, "hidden", true);
    history.replaceState(null, "", location.pathname + location.search);
  }

  #forward() {
    const isLast = this.#step === this.#steps.length - 1;
    if (!isLast) this.#enter(this.#step + 1);
    else if (this.#lesson === LESSONS.length) this.#close();
    else this.#go((this.#lesson ?? 0) + 1);
  }

  /** @param {number} number @param {boolean} [isReview] */
  #enter(number, isReview = false) {
    this.#step = number;
    this.#isReview = isReview;
    this.#before = this.#then;
    this.#then = null;
    const step = this.#steps[number];
    const isLast = number === this.#steps.length - 1;
    const isTask = Boolean(step.done) && !isReview;
    // The picture may still show the bug of the lesson.
    if (isTask) app.goLive();
    write(this.#place, `${number + 1} of ${this.#steps.length}`);
    change(this.#back, "disabled", number === 0);
    const onwards = !isLast ? "next ›" : this.#lesson === LESSONS.length ? "finish" : "next lesson ›";
    write(this.#next, isTask ? "skip ›" : onwards);
    change(this.#next, "class", isTask ? null : "strong");
    this.#details.open = false;
    change(this.#details, "hidden", !isTask || !step.solution);
    change(this.#solver, "disabled", true);
    write(this.#solution, step.solution ?? "");
    write(this.#remark, "");
    write(this.#outcome, "");
    if (step.html)
      this.#text.innerHTML = step.html; // Only our own texts.
    else if (typeof step.text === "string") this.#text.replaceChildren(...paragraphs(step.text));
    this.#text.scrollTop = 0;
    if (this.#now) this.#begin(step, this.#now);
  }

  /** Start to look at the cluster, as soon as the step can begin. @param {Step} step @param {Cluster} now */
  #begin(step, now) {
    if (step.isWhole && !now.isWhole && !this.#isReview) return this.#repair(now);
    this.#then = now;
    change(this.#solver, "disabled", false);
    if (typeof step.text !== "function") return;
    const text = (this.#told[this.#step] ??= step.text(now, this.#before ?? now));
    this.#text.replaceChildren(...paragraphs(text));
  }

  /** @param {Cluster} now */
  #repair(now) {
    if (performance.now() - this.#repairedAt < REPAIR_MS) return;
    this.#repairedAt = performance.now();
    void this.#act([heal, ...now.away.map((id) => (now.paused.includes(id) ? resume(id) : start(id)))]);
  }

  async #solve() {
    const step = this.#steps[this.#step];
    if (this.#now && step.solve) await this.#act(step.solve(this.#now));
  }

  /** @param {Action[]} actions */
  async #act(actions) {
    try {
      for (const action of actions) {
        if (typeof action === "string") type(action);
        else await ask(...action);
      }
    } catch (error) {
      write(this.#outcome, error instanceof Error ? error.message : String(error));
    }
    void app.poller?.refresh();
  }
}

/** Send a command as the reader does. @param {string} command */
function type(command) {
  const form = /** @type {HTMLFormElement} */ (byId("client"));
  const input = form.querySelector("input");
  if (input) input.value = command;
  form.requestSubmit();
}

/** Paragraphs with **bold** words and `code`. @param {string} text */
function paragraphs(text) {
  return text.split("\n\n").map((paragraph) => {
    const parts = paragraph.split(/(\*\*.+?\*\*|`.+?`)/);
    return make(
      "p",
      {},
      ...parts.map((part) => {
        if (part.startsWith("**")) return make("b", {}, part.slice(2, -2));
        return part.startsWith("`") ? make("code", {}, part.slice(1, -1)) : part;
      }),
    );
  });
}

app.page.parts.push(new Guide());
