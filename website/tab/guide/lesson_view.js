/** Takes the reader through one lesson. Nothing happens, and no text disappears, until the reader presses a button.
 *
 * An experiment has three phases: the reader predicts, it runs, and its result is added below the prediction. Only
 * exercises leave the cluster to the reader, so the state before each experiment is the one that its text describes.
 *
 * @import {Scene} from "../../view/scene.js"
 * @import {Cluster} from "./cluster.js"
 * @import {Lesson, Step} from "./steps.js"
 */

import { app } from "../../app.js";
import { RecordedSession } from "../../model/session.js";
import { byId, change, make, write } from "../../view/dom.js";
import { runOf } from "../runs.js";
import { Lab, setRunning } from "./lab.js";
import { formatted, paragraphs } from "./steps.js";

/**
 * @typedef {object} Visit  A step that the reader has reached.
 * @property {Step} step
 * @property {Cluster} then  The state at its start.
 * @property {"ready" | "running" | "done"} phase
 * @property {number | null} guess
 * @property {string} result
 * @property {RecordedSession} [recording]  The run of its bug.
 * @property {{from: number, to: number}} [span]  Its experiment, in the history of the page.
 */

/** Longer runs of bugs are played faster. */
const LONGEST_BUG_S = 14;

export class LessonView {
  #lab = new Lab();
  /** @type {Visit[]} */
  #visits = [];
  #number = 0;
  /** What the lesson waits for before the reader can continue; empty if nothing. */
  #busy = "Starting the cluster …";
  #text = make("div", { class: "text" });
  #question = make("fieldset", {});
  #result = make("div", { class: "result", "aria-live": "polite" });
  #error = make("p", { class: "error", role: "alert" });
  #place = make("span", { class: "place" });
  #again = make("button", { type: "button", class: "again", click: () => this.#replay() }, "↻ Watch it again");
  #back = make("button", { type: "button", click: () => this.#enter(this.#number - 1) }, "‹ Back");
  #next = make("button", { type: "button", class: "strong", click: () => this.#forward() });

  /**
   * @param {Lesson} lesson
   * @param {HTMLElement} ending  Shown below the last step.
   * @param {{label: string, address: string}} onwards  Where the last step leads.
   */
  constructor(lesson, ending, onwards) {
    this.lesson = lesson;
    this.ending = ending;
    this.onwards = onwards;
    this.body = make("div", { class: "step" }, this.#text, this.#question, this.#result, this.#again, ending);
    this.parts = [this.body, this.#error, make("menu", {}, this.#place, this.#back, this.#next)];
    this.#enter(0);
    void this.#work(this.#busy, async () => {
      await this.#lab.begin(lesson.nodes ?? 3);
      await lesson.prepare?.(this.#lab);
      setRunning(false);
    });
  }

  close() {
    this.#lab.isClosed = true;
    change(byId("picture"), "data-paused", null);
  }

  /** @param {Scene} scene */
  show(scene) {
    this.#lab.show(scene);
    const { step, phase, then } = this.#visit;
    const isReplaying = !scene.player.live && scene.player.playing;
    change(byId("picture"), "data-paused", !this.#busy && !step.done && !step.bug && !isReplaying);
    if (phase !== "done" && scene.present && step.done?.(this.#lab.now, then)) this.#finish();
  }

  get #visit() {
    return this.#visits[this.#number];
  }

  #forward() {
    const { step, phase, recording } = this.#visit;
    if (phase === "running" && recording) recording.player.seek(recording.history.ends, recording.history);
    else if (this.#busy) return;
    else if (phase === "ready" && step.question) void this.#work(recording ? "Skip ›" : "Watch …", () => this.#run());
    else if (this.#number < this.lesson.steps.length - 1) this.#enter(this.#number + 1);
    else location.assign(this.onwards.address);
  }

  /** @param {number} number */
  #enter(number) {
    const written = this.lesson.steps[number];
    this.#number = number;
    const visit = (this.#visits[number] ??= {
      step: typeof written === "function" ? written(this.#lab.now) : written,
      then: this.#lab.now,
      phase: "ready",
      guess: null,
      result: "",
    });
    const { step, recording, span } = visit;
    app.page.isLocked = !step.done;
    document.body.dataset.step = step.done ? "exercise" : step.bug ? "bug" : "experiment";
    if (!this.#busy) setRunning(Boolean(step.done));
    app.goLive();
    // An earlier step shows the cluster as it was at its end.
    const end = step.bug ? undefined : (span?.to ?? this.#visits[number + 1]?.span?.from);
    if (end !== undefined && number < this.#visits.length - 1) this.#play(end, end);
    if (recording) app.opened = recording;
    else if (step.bug) void this.#work("Loading the bug …", () => this.#load(visit));
    this.#text.replaceChildren(...paragraphs(step.text));
    this.#question.replaceChildren(...choicesOf(visit));
    this.#update();
    this.body.scrollTo(0, 0);
    scrollTo(0, 0);
  }

  /** @param {Visit} visit */
  async #load(visit) {
    const recording = new RecordedSession(await (await runOf(`bugs/${visit.step.bug}.jsonl`)).text());
    recording.player.playing = false;
    if (!this.#lab.isClosed) app.opened = visit.recording = recording;
  }

  async #run() {
    const visit = this.#visit;
    const { recording, step } = visit;
    visit.phase = "running";
    this.#update();
    if (recording) {
      const { player, history } = recording;
      visit.span = { from: player.at, to: history.ends };
      this.#replay();
      await this.#lab.seen(() => player.at >= history.ends);
    } else {
      const from = app.live?.player.at ?? 0;
      await step.run?.(this.#lab);
      visit.span = { from, to: app.live?.player.at ?? 0 };
      setRunning(false);
    }
    this.#finish();
  }

  #finish() {
    const visit = this.#visit;
    const { result = "" } = visit.step;
    visit.phase = "done";
    visit.result = typeof result === "string" ? result : result(this.#lab.now);
    this.#update();
    for (const part of [this.#result, this.#next]) part.scrollIntoView({ block: "nearest" });
  }

  #replay() {
    const { span } = this.#visit;
    if (span) this.#play(span.from, span.to);
  }

  /** Play a part of the history that the page shows. @param {number} from @param {number} to */
  #play(from, to) {
    const session = app.opened ?? app.live;
    if (!session) return;
    session.player.seek(from, session.history);
    const rate = app.opened ? Math.max(1, (to - from) / LONGEST_BUG_S) : 1;
    Object.assign(session.player, { until: to, playing: from < to, rate });
  }

  /** Keep the reader at this step until `task` has ended. @param {string} label @param {() => Promise<void>} task */
  async #work(label, task) {
    this.#busy = label;
    this.#update();
    try {
      await task();
      this.#busy = "";
      this.#update();
    } catch (error) {
      const restart = make("button", { type: "button", click: () => location.reload() }, "Start the lesson again");
      this.#error.replaceChildren(`This step failed: ${error instanceof Error ? error.message : error} `, restart);
    }
  }

  #update() {
    const { step, phase, guess, result, span, recording } = this.#visit;
    const isLast = this.#number === this.lesson.steps.length - 1;
    const action = phase === "ready" && step.question && (step.action ?? "Run it with the bug");
    write(this.#place, `${this.#number + 1} of ${this.lesson.steps.length}`);
    write(this.#next, this.#busy || `${action || (isLast ? this.onwards.label : "Next")} ›`);
    // A disabled button would lose the focus.
    change(this.#next, "aria-disabled", String(Boolean(this.#busy) && !(recording && phase === "running")));
    change(this.#back, "disabled", this.#number === 0 || Boolean(this.#busy));
    change(this.#again, "hidden", phase !== "done" || !span);
    change(this.ending, "hidden", !isLast);
    change(this.#question, "hidden", !step.question);
    change(this.#question, "disabled", phase !== "ready");
    change(this.body, "data-phase", phase);
    const verdict = guess === null ? "" : guess === step.right ? "**You were right.** " : "**Not quite.** ";
    this.#result.replaceChildren(...(result ? paragraphs((step.done ? "**Solved.** " : verdict) + result) : []));
  }
}

/** The question of a step, and its choices. @param {Visit} visit */
function choicesOf(visit) {
  const { question = "", choices = [], right } = visit.step;
  const labels = choices.map((text, row) =>
    make(
      "label",
      { "data-right": row === right },
      make("input", { type: "radio", name: "guess", checked: row === visit.guess, change: () => (visit.guess = row) }),
      make("span", {}, ...formatted(text)),
    ),
  );
  return [make("legend", {}, make("small", {}, "Predict"), ...formatted(question)), ...labels];
}
