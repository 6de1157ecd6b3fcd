/** The results beside the editor: which scenes passed, what went wrong, and a replay of it. */

/** @import {Report} from "./checking.js" */

const MOST_PRINTED_LINES = 20;
const CHECKING = "Checking …";
/** The size is that of all files of the other page, and this one does not need its scripts. */
const ALMOST_ALL = 0.98;

/** @param {string} id @returns {HTMLElement} */
export function byId(id) {
  const element = document.getElementById(id);
  if (!element) throw new Error(`There is no #${id}.`);
  return element;
}

export class Results {
  #progress = /** @type {HTMLProgressElement} */ (byId("progress"));
  #scenes = byId("scenes");
  #size = Number(document.querySelector('meta[name="tfraft-download"]')?.getAttribute("content"));
  #isLoading = true;
  #seeds = 0;
  #passedSeeds = 0;
  /** The result that is shown, and the code that has earned it. @type {{text: string, code: string, passed: boolean} | null} */
  #verdict = null;

  /** @param {string} text */
  say(text) {
    // A screen reader would repeat the text after each key.
    if (byId("status").textContent !== text) byId("status").textContent = text;
  }

  /** Show how much of Python is loaded. @param {number} bytes */
  loading(bytes) {
    const megabytes = (/** @type {number} */ number) => (number / 1e6).toFixed(0);
    const state =
      bytes < ALMOST_ALL * this.#size ? `loading, ${megabytes(bytes)} of ${megabytes(this.#size)} MB` : "starting";
    this.say(`Python is ${state}. You can write meanwhile.`);
    this.#isLoading = true;
    this.#progress.hidden = false;
    this.#progress.max = this.#size * 1.2;
    this.#progress.value = bytes;
  }

  /** Python has started. */
  loaded() {
    if (this.#isLoading) this.say(this.#scenes.children.length ? CHECKING : "Python is ready.");
    this.#isLoading = false;
    this.#progress.hidden = true;
  }

  /** Python could not start. The message stays until it loads again. @param {Error} error */
  failed({ message }) {
    this.clear();
    this.#isLoading = true;
    this.#progress.hidden = true;
    this.say(`Python could not start: ${message}. Press Check to try again.`);
  }

  /** The check was stopped. */
  stopped() {
    // Otherwise the page would say that it is checking when Python has started.
    if (this.#isLoading) this.#scenes.replaceChildren();
    this.say("The check was stopped.");
  }

  clear() {
    if (!this.#isLoading) this.say("");
    this.#verdict = null;
    this.#scenes.replaceChildren();
    for (const id of ["offer", "next", "explanation", "solution"]) byId(id).hidden = true;
    byId("results").removeAttribute("data-outdated-pass");
    document.getElementById("replay")?.remove();
  }

  /** Show the verdict only while the editor has the code that earned it. @param {string} code */
  compareWith(code) {
    if (!this.#verdict) return;
    const { text, passed } = this.#verdict;
    const isOutdated = code !== this.#verdict.code;
    byId("results").toggleAttribute("data-outdated-pass", isOutdated && passed);
    if (!isOutdated) this.say(text);
    else if (passed) this.say("This code is not the code that passed. Check it.");
    else this.say("Your code has changed. The results below are for the code that was checked.");
  }

  /** Scroll to the explanation, or else to the top of the results. */
  reveal() {
    byId("results").scrollTop = 0;
    byId(byId("explanation").hidden ? "results" : "explanation").scrollIntoView();
  }

  /** @param {string[]} scenes @param {Record<string, string>} milestones @param {number} seeds */
  begin(scenes, milestones, seeds) {
    this.clear();
    this.#passedSeeds = 0;
    this.#seeds = seeds;
    let number = 0;
    let milestone = "";
    for (const title of [...scenes, "random clusters"]) {
      if (milestones[title]) {
        milestone = milestones[title];
        this.#scenes.append(line("li", `Milestone ${++number}: ${milestones[title]}`));
        this.#scenes.lastElementChild?.classList.add("milestone");
      }
      const row = line("li", title);
      row.dataset.milestone = scenes.includes(title) ? milestone : "";
      this.#scenes.append(row);
    }
    this.say(this.#isLoading ? "The check begins when Python has started." : CHECKING);
  }

  /** Add the result of a scene or of a random cluster. @param {string} title @param {boolean} passed */
  add(title, passed) {
    const rows = /** @type {HTMLElement[]} */ ([...this.#scenes.children]);
    const row = rows.find((one) => one.textContent === title) ?? rows[rows.length - 1];
    if (row === rows[rows.length - 1]) {
      this.#passedSeeds += Number(passed);
      row.textContent = passed ? `${this.#passedSeeds} of ${this.#seeds} random clusters` : title;
    }
    row.dataset.passed = String(passed);
  }

  /** Show the report on this code. `next` says what to do after a pass. @param {Report} report @param {string} code @param {string} next */
  end(report, code, next) {
    const { passed, meaning, task } = report;
    this.#showTask(meaning ?? task ?? []);
    const text = passed ? `Everything passed. ${next}` : this.#showFailure(report);
    byId("offer").hidden = !passed;
    this.#verdict = { text, code, passed };
  }

  /** Returns the sentence for the status. @param {Report} report */
  #showFailure({ milestone, cannotRun, title, explanation, printed, trace }) {
    if (!explanation) {
      this.#scenes.replaceChildren();
      return "Write the code that is described below, then check again.";
    }
    if (milestone) this.#keepScenesOf(milestone);
    // Code that never ends has no result in the scene that was played, and the search has a row only if it fails.
    if (!this.#scenes.querySelector("[data-passed=false]")) {
      const row = this.#scenes.querySelector(":not([data-passed], .milestone)") ?? line("li", "search for failures");
      row.setAttribute("data-passed", "false");
      if (!row.isConnected) this.#scenes.append(row);
    }
    if (cannotRun) this.#scenes.replaceChildren();
    const lines = explanation.map((text) => {
      const shown = line("p", text);
      if (text.startsWith("  ")) shown.className = "story";
      return shown;
    });
    byId("explanation").replaceChildren(...lines, ...printedPart(printed ?? ""));
    byId("explanation").hidden = false;
    if (trace) this.#play(trace);
    if (cannotRun) return "Your code cannot run.";
    const failed = this.#scenes.querySelectorAll("[data-passed=false]").length;
    if (failed === 1) return "One check failed.";
    return `${failed} checks failed.${title ? ` The explanation below is for “${title}”.` : ""}`;
  }

  /** Show what to write next. Lines that begin with a dash are rules. @param {string[]} lines */
  #showTask(lines) {
    const part = byId("next");
    part.replaceChildren();
    for (const text of lines) {
      if (!text.startsWith("  - ")) part.append(line("p", text));
      else {
        if (part.lastElementChild?.tagName !== "UL") part.append(document.createElement("ul"));
        part.lastElementChild?.append(line("li", text.slice(4)));
      }
    }
    part.hidden = !lines.length;
  }

  /** Remove the scenes and headings of all other milestones. @param {string} milestone */
  #keepScenesOf(milestone) {
    this.#scenes.replaceChildren(...this.#scenes.querySelectorAll(`[data-milestone="${milestone}"]`));
  }

  /** @param {string[]} hints */
  showHints(hints) {
    byId("hints").replaceChildren(...hints.map(withCode));
  }

  /** @param {string} answer */
  showAnswer(answer) {
    const part = /** @type {HTMLDetailsElement} */ (byId("solution"));
    part.querySelector("pre")?.replaceChildren(answer);
    part.hidden = false;
    part.open = true;
    part.scrollIntoView({ block: "nearest" });
  }

  /** Replay a run. The frame reads the trace from its element, see `replay.js`. @param {string} trace */
  #play(trace) {
    // A frame that was used again would add an entry to the browser's history each time.
    const frame = document.createElement("iframe");
    frame.id = "replay";
    frame.title = "The run that failed, step by step";
    frame.dataset.trace = trace;
    frame.src = "replay.html";
    byId("solution").before(frame);
  }
}

/** @param {string} name @param {string} text */
function line(name, text) {
  const element = document.createElement(name);
  element.textContent = text;
  return element;
}

/** A hint, in which backquotes enclose code. @param {string} hint */
function withCode(hint) {
  const item = document.createElement("li");
  item.append(...hint.split("`").map((part, place) => (place % 2 ? line("code", part) : part)));
  return item;
}

/** What the student's code printed during the run that is explained. @param {string} text */
function printedPart(text) {
  const lines = text.trimEnd().split("\n");
  if (!text) return [];
  const shown = lines.slice(-MOST_PRINTED_LINES);
  return [line("p", "Your code printed:"), line("pre", (lines.length > shown.length ? "…\n" : "") + shown.join("\n"))];
}
