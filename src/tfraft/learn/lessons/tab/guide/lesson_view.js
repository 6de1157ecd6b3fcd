/** Takes the reader through one lesson. Nothing happens, and no text disappears, until the reader presses a button.
 *
 * An experiment has three phases: the reader predicts, it runs, and its result is added below the prediction. Only
 * exercises leave the cluster to the reader, so the state before each experiment is the one that its text describes.
 * A bug or a single write is recorded first, and then played from stop to stop. If the address names a later step, the
 * experiments before it run first.
 *
 * @import {Scene} from "../../view/scene.js"
 * @import {Lesson, Step, Stop} from "./steps.js"
 */

import { app } from "../../app.js";
import { RecordedSession } from "../../model/session.js";
import { CAPTIONS } from "../../model/timeline_marks.js";
import { byId, change, make, write } from "../../view/dom.js";
import { putStepInAddress, stepInAddress } from "./address.js";
import { announce } from "./announcer.js";
import { ExerciseView } from "./exercise.js";
import { Lab, setRunning } from "./lab.js";
import { MoveMenu } from "./move_menu.js";
import { stopsOfWrite } from "./one_write.js";
import { promiseIn } from "./promise.js";
import { formatted, paragraphs } from "./steps.js";

/**
 * @typedef {object} Visit  A step that the reader has reached.
 * @property {Step} step
 * @property {"ready" | "running" | "done"} phase
 * @property {number | null} guess
 * @property {string} result
 * @property {RecordedSession} [recording]  The run of its bug.
 * @property {ExerciseView} [exercise]
 * @property {Stop[]} stops
 * @property {number} reached  The number of stops that have been shown.
 * @property {{from: number, to: number}} [span]  Its experiment, in the history of the page.
 * @property {boolean} [wasHurried]  Whether its experiment ran without slow motion, so that there is nothing to watch.
 */

/** The way to the next stop is played faster if it would take longer than this. */
const LONGEST_PART_S = 7;
const SKIP = "Skip ›";

export class LessonView {
  /** Called when the reader has solved the exercise. */
  onSolved = () => {};
  #lab = new Lab();
  /** @type {Visit[]} */
  #visits = [];
  #number = 0;
  /** What the lesson waits for before the reader can continue; empty if nothing. */
  #busy = "Starting the cluster …";
  #text = make("div", { class: "text" });
  #question = make("fieldset", {});
  #exercise = make("div", {});
  #menu = new MoveMenu((move) => this.#visit.exercise?.press(move));
  #legend = make("p", { id: "legend" }, make("b", {}, "Click or tap ▼ to make a move."), "♥︎ heartbeat, • its reply");
  #stop = make("div", { class: "stop" });
  #promise = make("p", { class: "promise" });
  /** Below the picture, where the audience looks. */
  #subtitles = make("div", { id: "subtitles" }, this.#promise, this.#stop);
  #result = make("div", { class: "result" });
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
    this.body = make(
      "div",
      { class: "step", tabindex: 0 },
      this.#text,
      this.#question,
      this.#exercise,
      this.#result,
      this.#again,
      ending,
    );
    this.parts = [this.body, this.#error, make("menu", {}, this.#place, this.#back, this.#next)];
    byId("cluster").append(this.#legend, this.#subtitles);
    app.page.isLocked = true;
    const number = stepInAddress(lesson.steps.length);
    this.#enter(0);
    if (number === 0) void this.#work(this.#busy, () => this.#prepare());
    else void this.#returnTo(number);
  }

  /** Let Enter continue the lesson. Its button comes after the navigation and the whole picture. */
  focus() {
    this.#next.focus({ preventScroll: true });
  }

  close() {
    this.#lab.isClosed = true;
    this.#menu.close();
    this.#legend.remove();
    this.#subtitles.remove();
    change(byId("picture"), "data-paused", null);
  }

  /** @param {Scene} scene */
  show(scene) {
    this.#lab.show(scene);
    const { step, phase, stops, exercise } = this.#visit;
    this.#menu.show(exercise?.moves ?? [], Boolean(this.#busy));
    const isReplaying = !scene.player.live && scene.player.playing;
    change(byId("picture"), "data-paused", !this.#busy && !step.bug && !isReplaying && phase !== "running");
    const [promise, isBroken] = [promiseIn(scene), Boolean(scene.world.violation)];
    if (!promise) write(this.#promise, "");
    else write(this.#promise, isBroken ? `✗ What happened: ${promise.outcome}` : `Promise: ${promise.text}`);
    change(this.#promise, "data-broken", isBroken);
    const isOver = step.write && !isReplaying;
    if (phase === "done") this.#showStop(isOver ? -1 : stops.findLastIndex(({ at }) => at <= scene.player.at));
  }

  get #visit() {
    return this.#visits[this.#number];
  }

  async #prepare() {
    await this.#lab.begin(this.lesson.nodes ?? 3, this.lesson.isBasic);
    await this.lesson.prepare?.(this.#lab);
    setRunning(false);
  }

  /** Open a later step, with the cluster that its text describes. @param {number} number */
  async #returnTo(number) {
    putStepInAddress(number);
    const notice = `You continue at step ${number + 1}. First, the earlier experiments run again on a new cluster.`;
    this.#text.replaceChildren(...paragraphs(notice));
    const hasSucceeded = await this.#work(`Going to step ${number + 1} …`, async () => {
      await this.#prepare();
      await this.#lab.hurry(async () => {
        for (let earlier = 1; earlier < number; earlier += 1) await this.#repeat(this.#visitOf(earlier));
      });
    });
    if (hasSucceeded) this.#enter(number);
  }

  /** Run the experiment of a step, if it has one, without stops. @param {Visit} visit */
  async #repeat(visit) {
    const { run, write } = visit.step;
    if (!run && !write) return;
    const { player } = /** @type {import("../../model/session.js").LiveSession} */ (app.live);
    const from = player.at;
    if (write) {
      await this.#lab.record(write);
      await this.#lab.catchUp();
    } else await run?.(this.#lab);
    setRunning(false);
    visit.span = { from, to: player.at };
    visit.wasHurried = true;
    this.#conclude(visit);
  }

  #forward() {
    const { step, phase } = this.#visit;
    const player = (app.opened ?? app.live)?.player;
    if (this.#busy === SKIP && player) player.at = player.until ?? player.at;
    else if (this.#busy) return;
    else if (phase === "running" || (phase === "ready" && step.bug)) void this.#work(SKIP, () => this.#toNextStop());
    else if (phase === "ready" && step.question) void this.#work("Watch …", () => this.#run());
    else if (this.#number < this.lesson.steps.length - 1) this.#enter(this.#number + 1);
    else location.assign(this.onwards.address);
  }

  /** @param {number} number */
  #visitOf(number) {
    const written = this.lesson.steps[number];
    this.#visits[number] ??= {
      step: typeof written === "function" ? written(this.#lab.now) : written,
      phase: "ready",
      guess: null,
      result: "",
      stops: [],
      reached: 0,
    };
    return this.#visits[number];
  }

  /** @param {number} number */
  #enter(number) {
    const visit = this.#visitOf(number);
    this.#number = number;
    putStepInAddress(number);
    const { step, recording, span } = visit;
    change(this.#subtitles, "hidden", !step.bug && !step.write);
    change(byId("picture"), "data-progress", step.showsProgress);
    document.body.dataset.step = step.exercise ? "exercise" : step.bug ? "bug" : "experiment";
    if (!this.#busy) setRunning(false);
    app.goLive();
    // An earlier step shows the cluster as it was at its end.
    const end = step.bug ? undefined : (span?.to ?? this.#visits[number + 1]?.span?.from);
    if (end !== undefined && number < this.#visits.length - 1) this.#play(end, end);
    if (recording) app.opened = recording;
    else if (step.bug) void this.#work("Loading the bug …", () => this.#load(visit));
    this.#text.replaceChildren(...paragraphs(step.text));
    this.#question.replaceChildren(...choicesOf(visit));
    if (step.exercise) visit.exercise ??= this.#viewOf(step.exercise);
    this.#exercise.replaceChildren(visit.exercise?.element ?? "");
    this.#showStop(recording ? visit.reached - 1 : -1);
    this.#update();
    announce(this.#text, step.question ?? visit.exercise?.element.querySelector(".goals") ?? "");
    this.body.scrollTo(0, 0);
    scrollTo(0, 0);
  }

  /** @param {import("./exercise.js").Exercise} exercise */
  #viewOf(exercise) {
    const work = (/** @type {() => Promise<void>} */ task) => {
      showPicture();
      void this.#work("Watch …", task);
    };
    const view = new ExerciseView(exercise, this.#lab, work, () => this.#finish());
    work(() => view.begin());
    return view;
  }

  /** @param {Visit} visit */
  async #load(visit) {
    const recording = new RecordedSession(
      await (await fetch(new URL(`../../bug_stories/${visit.step.bug}.jsonl`, import.meta.url))).text(),
    );
    if (this.#lab.isClosed) return;
    app.opened = visit.recording = recording;
    visit.stops = recording.history.marks.marks.filter(({ kind }) => CAPTIONS.has(kind));
    visit.span = { from: recording.player.at, to: recording.history.ends };
    visit.reached = 1;
    this.#showStop(0);
  }

  async #run() {
    const visit = this.#visit;
    const { player, history } = /** @type {import("../../model/session.js").LiveSession} */ (app.live);
    const from = player.at;
    visit.phase = "running";
    this.#update();
    showPicture();
    await this.#lab.halt(); // Otherwise the end of the last experiment would play on the network of this one.
    if (visit.step.write) {
      visit.span = { from, to: await this.#lab.record(visit.step.write) };
      visit.stops = stopsOfWrite(history, visit.step.write);
      return this.#toNextStop();
    }
    await visit.step.run?.(this.#lab);
    visit.span = { from, to: player.at };
    setRunning(false);
    this.#finish();
  }

  /** Play to the next stop. A bug ends with its last one; after that of a write, the picture returns to the present. */
  async #toNextStop() {
    const visit = this.#visit;
    const { stops, recording, span } = visit;
    // The picture would never reach a stop after the end.
    const to = Math.min(stops[visit.reached]?.at ?? Infinity, span?.to ?? 0);
    visit.phase = "running";
    this.#update();
    this.#play((app.opened ?? app.live)?.player.at ?? 0, to, LONGEST_PART_S);
    await this.#lab.seen(({ player }) => player.at >= to);
    if (visit.reached < stops.length) {
      this.#showStop(visit.reached++);
      announce(this.#subtitles);
      for (const part of [this.#next, byId("picture"), this.#stop]) part.scrollIntoView({ block: "nearest" });
      if (!recording || visit.reached < stops.length) return;
    } else {
      this.#showStop(-1);
      await this.#lab.catchUp();
    }
    this.#finish();
  }

  /** Show the sentence of a stop; -1 for none. @param {number} row */
  #showStop(row) {
    const { stops, recording } = this.#visit;
    const text = stops[row]?.text ?? "";
    if (this.#stop.dataset.text === text) return;
    this.#stop.dataset.text = text;
    change(this.#stop, "data-harm", Boolean(recording) && row === stops.length - 1);
    this.#stop.replaceChildren(...(text ? paragraphs(text) : []));
  }

  /** @param {Visit} visit */
  #conclude(visit) {
    const { result = "" } = visit.step;
    visit.phase = "done";
    visit.result = typeof result === "string" ? result : result(this.#lab.now);
  }

  #finish() {
    this.#conclude(this.#visit);
    if (this.#visit.exercise) this.onSolved();
    this.#update();
    announce(this.#subtitles, this.#result);
    for (const part of [this.#again, this.#result, this.#next]) part.scrollIntoView({ block: "nearest" });
  }

  #replay() {
    const { span } = this.#visit;
    if (span) this.#play(span.from, span.to);
  }

  /** Play a part of the history that the page shows. @param {number} from @param {number} to @param {number} [longest] */
  #play(from, to, longest = Infinity) {
    const session = app.opened ?? app.live;
    if (!session) return;
    showPicture();
    session.player.seek(from, session.history);
    const rate = Math.max(1, (to - from) / longest);
    Object.assign(session.player, { until: to, playing: from < to, rate });
  }

  /** Keep the reader at this step until `task` has ended. Returns whether it succeeded. @param {string} label @param {() => Promise<void>} task */
  async #work(label, task) {
    this.#busy = label;
    this.#update();
    try {
      await task();
      this.#busy = "";
      this.#update();
      return true;
    } catch (error) {
      const restart = make("button", { type: "button", click: startOver }, "Start the lesson again");
      this.#error.replaceChildren(`This step failed: ${error instanceof Error ? error.message : error} `, restart);
      return false;
    }
  }

  #update() {
    const { step, phase, guess, result, span, wasHurried } = this.#visit;
    const isLast = this.#number === this.lesson.steps.length - 1;
    const action =
      phase === "running" ? "Continue" : phase === "ready" && step.question && (step.action ?? "Run it with the bug");
    write(this.#place, `${this.#number + 1} of ${this.lesson.steps.length}`);
    const isUnsolved = Boolean(step.exercise) && phase !== "done";
    const onwards = isUnsolved ? "Skip the exercise" : this.onwards.label;
    write(this.#next, this.#busy || `${action || (isLast ? onwards : "Next")} ›`);
    change(this.#next, "data-quiet", isUnsolved);
    // A disabled button would lose the focus.
    change(this.#next, "aria-disabled", String(![SKIP, ""].includes(this.#busy)));
    change(this.#back, "disabled", this.#number === 0 || Boolean(this.#busy) || phase === "running");
    change(this.#again, "hidden", phase !== "done" || !span || Boolean(wasHurried));
    change(this.ending, "hidden", !isLast);
    change(this.#exercise, "hidden", !step.exercise);
    change(this.#question, "hidden", !step.question);
    change(this.#question, "disabled", phase !== "ready");
    change(this.body, "data-phase", phase);
    // Before an experiment, the votes would be those of an earlier election.
    change(byId("picture"), "data-votes", step.showsVotes && (Boolean(step.bug) || phase !== "ready"));
    const verdict = verdictOn(step, guess);
    this.#result.replaceChildren(...(result ? paragraphs((step.exercise ? "**Solved.** " : verdict) + result) : []));
  }
}

/** In a low window, the button that plays something is a screen below the picture. */
function showPicture() {
  byId("picture").scrollIntoView({ block: "nearest" });
}

/** Load the page again, at the first step: the way to the present one may fail again. */
function startOver() {
  putStepInAddress(0);
  location.reload();
}

/** Whether a guess was right, and if not, why. @param {Step} step @param {number | null} guess */
function verdictOn({ right, whyNot }, guess) {
  if (guess === null) return "";
  return guess === right ? "**You were right.** " : `**Not quite.** ${whyNot?.[guess] ?? ""}\n\n`;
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
