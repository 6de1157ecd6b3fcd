/** The panel beside the cluster. It shows what the address asks for: `#introduction`, `#lessons`, `#lesson=3`,
 * `#course`, or the description of a `#bug`. With `#cluster`, it is hidden. `address.js` adds the step of a lesson.
 *
 * @import {Scene} from "../../view/scene.js"
 */

import { app } from "../../app.js";
import { linkIn } from "../../server/run_links.js";
import { byId, change, make, write } from "../../view/dom.js";
import { bugs } from "../runs.js";
import { hashWithoutStep } from "./address.js";
import { announce } from "./announcer.js";
import { BASICS } from "./basics.js";
import { ClientView } from "./client.js";
import { courseInstructions } from "./course.js";
import { EXTENSIONS } from "./extensions.js";
import { INTRODUCTION } from "./introduction.js";
import { restart } from "./lab.js";
import { LessonView } from "./lesson_view.js";
import { ServerDataView } from "./server_data.js";
import { markSolved, tickOf } from "./solved.js";
import { formatted } from "./steps.js";

const LESSONS = [...BASICS, ...EXTENSIONS];
/** From website/excerpts.py; `code` is HTML. @type {{title: string, sections: string, code: string}[]} */
const TUTORIAL = await (await fetch(new URL("lessons.json", import.meta.url))).json();

/** The address of a link in the navigation bar. @param {string} name */
const addressOf = (name) => siteLinks().find((link) => link.textContent === name)?.href ?? "";
const siteLinks = () => /** @type {HTMLAnchorElement[]} */ ([...byId("site").children]);

/** An element with HTML that our build has written. @param {string} html */
const withHtml = (html) => Object.assign(make("div", { class: "text" }), { innerHTML: html });

/** The tip at the end of a lesson, if any. Only the website has a manual. @param {import("./steps.js").Lesson} lesson */
function furtherReading({ further }) {
  if (!further) return "";
  const manual = addressOf("Manual");
  const link = manual && make("a", { href: new URL(`../${further.page}`, manual).href }, further.label);
  return make("p", { class: "hint" }, ...formatted(further.text), " ", link);
}

/** @param {import("./steps.js").Lesson} lesson */
function offerOfPuzzle({ puzzle, scene }) {
  const label = puzzle ? "Break Raft yourself" : "Step through such a bug";
  const link = make("a", { href: `${addressOf("Puzzles")}#bug=${puzzle ?? scene}` }, label);
  return make("p", {}, link, ", message by message.");
}

/** The first step of the course needs only lessons 1 and 3. */
function offerOfElection() {
  const link = make("a", { href: addressOf("Course") }, "write the election yourself");
  return make("p", {}, "You now know enough to ", link, ", in the course's first step, ", ...formatted("`election`."));
}

/** A part of the page, like those in view/. */
class Guide {
  #panel = make("section", { id: "guide", class: "card", "aria-label": "Learn Raft", hidden: true });
  #heading = /** @type {Element} */ (document.querySelector(".top h1"));
  /** @type {LessonView | null} */
  #lesson = null;
  /** The name of the bug that is described; empty if none. */
  #bug = "";

  constructor() {
    byId("inspector").before(this.#panel);
    addEventListener("hashchange", () => this.#open());
    this.#open();
  }

  /** @param {Scene} scene */
  show(scene) {
    this.#lesson?.show(scene);
    write(this.#heading, app.opened && app.linked ? "Simulated run" : "Live cluster");
    const bug = app.opened && app.linked?.kind === "bug" ? app.linked.name : "";
    if (bug !== this.#bug) void this.#describe(bug);
  }

  #open() {
    const hash = hashWithoutStep();
    const number = Number(/^#lesson=(\d+)$/.exec(hash)?.[1] ?? 0);
    const before = this.#lesson;
    before?.close();
    this.#lesson = null;
    this.#bug = "";
    app.page.isLocked = false;
    delete document.body.dataset.step;
    if (!linkIn(hash)) {
      app.linked = null;
      app.goLive();
    }
    if (hash === "#introduction") this.#introduce();
    else if (LESSONS[number - 1]) this.#teach(number);
    else if (hash.startsWith("#lesson")) this.#list();
    else if (hash === "#course") this.#fill("Course", "Write your own Raft", "", courseInstructions());
    else this.#fill("", "", "");
    // A lesson leaves its cluster broken, and with time standing still.
    if (before && !this.#lesson) void restart();
  }

  #introduce() {
    const ending = make(
      "p",
      {},
      "Next come twelve short lessons, and then a course in which you write your own Raft. You can also ",
      make("a", { href: "#cluster" }, "experiment with a cluster"),
      " on your own.",
    );
    this.#lesson = new LessonView({ ...INTRODUCTION, isBasic: true }, ending, {
      label: "Start lesson 1",
      address: "#lesson=1",
    });
    this.#fill("Introduction", "Raft in three minutes", "", ...this.#lesson.parts);
  }

  /** @param {number} number */
  #teach(number) {
    const { title, sections, code } = TUTORIAL[number - 1];
    const excerpt = make("details", {}, make("summary", {}, "The lines of tf-raft that do this"), withHtml(code));
    const next = LESSONS[number]
      ? `lesson ${number + 1}, “${TUTORIAL[number].title}”`
      : "the course, in which you write Raft";
    const tip = number === 3 ? offerOfElection() : furtherReading(LESSONS[number - 1]);
    const ending = make(
      "div",
      {},
      offerOfPuzzle(LESSONS[number - 1]),
      excerpt,
      tip,
      make("p", { class: "hint" }, `Next: ${next}.`),
    );
    const onwards = LESSONS[number]
      ? { label: "Next lesson", address: `#lesson=${number + 1}` }
      : { label: "Write your own Raft", address: addressOf("Course") };
    this.#lesson = new LessonView({ ...LESSONS[number - 1], isBasic: number <= BASICS.length }, ending, onwards);
    this.#lesson.onSolved = () => markSolved(number);
    this.#fill("Lessons", `${number}. ${title}`, sections, ...this.#lesson.parts);
  }

  #list() {
    const items = LESSONS.map(({ summary }, row) =>
      make("li", {}, make("a", { href: `#lesson=${row + 1}` }, TUTORIAL[row].title, tickOf(row + 1)), summary),
    );
    const about = "Each takes five minutes: you predict, watch a real cluster, and see a bug break the rule.";
    const next = make(
      "p",
      {},
      "After the lessons, ",
      make("a", { href: addressOf("Course") }, "write your own Raft"),
      ".",
    );
    this.#fill("Lessons", "Twelve lessons", about, make("ol", { class: "lessons" }, ...items), next);
  }

  /** @param {string} name */
  async #describe(name) {
    this.#bug = name;
    const bug = name && (await bugs())[name];
    if (name !== this.#bug || this.#lesson) return;
    if (!bug) return this.#fill("", "", "");
    const back = make("a", { href: `${addressOf("Museum")}#${name}` }, "‹ All bugs");
    this.#fill("Museum", bug.title, "", withHtml(bug.html), back);
  }

  /**
   * @param {string} part  Its name in the navigation bar; empty hides the panel.
   * @param {string} title
   * @param {string} subtitle
   * @param {...HTMLElement} content
   */
  #fill(part, title, subtitle, ...content) {
    const header = make("header", {}, make("h2", {}, title), subtitle && make("p", { class: "hint" }, subtitle));
    this.#panel.replaceChildren(header, ...content);
    announce(title, this.#panel.querySelector(".text") ?? subtitle);
    change(this.#panel, "hidden", !part);
    this.#lesson?.focus();
    change(document.body, "data-guide", part.toLowerCase() || null);
    for (const link of siteLinks()) change(link, "aria-current", link.textContent === (part || "Cluster") && "page");
    document.title = `${title || "A live Raft cluster"} · tf-raft`;
  }
}

app.page.parts.push(new ServerDataView(), new ClientView(), new Guide());
