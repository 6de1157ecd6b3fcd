/** Starts the debugger for a student's node. The server has the run; the page asks for one event at a time.
 *
 * @import {Details, EventRow, Move, Run} from "./types.js"
 */

import { ask, Refused } from "../server/api.js";
import { ownerChecked } from "../server/owner.js";
import { characterKeysSwitch, isSwitchedOff } from "../view/character_keys.js";
import { byId, change, make, write } from "../view/dom.js";
import { EventList } from "./event_list.js";
import { MovePanel } from "./moves.js";
import { button, refill, showEvent, showServer } from "./panels.js";
import { DebuggerPicture } from "./picture.js";
import { verdictRows } from "./verdict.js";

class DebuggerPage {
  /** @type {Run | null} */
  run = null;
  /** @type {EventRow[]} */
  events = [];
  at = 1;
  /** The server whose state is shown: that of the event, unless the student has chosen another since. */
  server = "s1";
  /** @type {Details | null} */
  details = null;
  list = new EventList(this);
  picture = new DebuggerPicture(this);
  moves = new MovePanel(byId("moves"), this);
  #queue = Promise.resolve();
  #waiting = 0;
  /** Where a rerun that passes opens. A node that cannot start, as after a typo, does not change it. */
  #place = 1;
  #isChanging = false;

  /** @param {number} event */
  goTo(event) {
    if (!this.events.length || this.#isChanging) return;
    this.at = Math.min(Math.max(event, 1), this.events.length);
    this.server = this.events[this.at - 1].server ?? this.server;
    this.list.show(this.events, this.at, this.server, this.run);
    this.#enqueue(async () => {
      // While a key is held down, only the latest event is fetched.
      if (this.details?.number !== this.at) this.details = await request({ type: "event", event: this.at });
      this.#show();
    });
  }

  /** @param {string} server */
  select(server) {
    this.server = server;
    this.list.show(this.events, this.at, server, this.run);
    this.#show();
  }

  /** @param {Move} move */
  move(move) {
    if (this.details) this.load({ type: "move", event: this.details.number, ...move }, "Running…", () => Infinity);
  }

  /**
   * Build the node again, and play a scene: by default the same, with the student's moves.
   *
   * @param {{scene?: string, run?: number, moves?: object[]}} choice
   */
  rerun(choice = {}) {
    if (Object.keys(choice).length) this.#place = 1;
    else if (this.events.slice(0, 2).every(({ result }) => result !== "fails"))
      this.#place = this.run?.left_at ?? this.at;
    const body = { type: "play", ...this.run?.rerun, ...choice };
    this.load(
      body,
      "Building and running…",
      (run) => firstSign(run) ?? (run.left_at === null ? this.#place : Infinity),
    );
  }

  /**
   * Ask for a run, and open it at the event that `place` chooses.
   *
   * @param {object} body @param {string} status @param {(run: Run) => number} place
   */
  load(body, status, place) {
    if (this.#isChanging) return;
    this.#isChanging = true;
    write(byId("busy"), status);
    change(byId("problem"), "hidden", true);
    this.#enqueue(async () => {
      /** @type {Run} */
      const run = await request(body).finally(() => {
        this.#isChanging = false;
        write(byId("busy"), "");
      });
      this.#open(run, place(run));
    });
  }

  /** Show a run, and check the next one of its scene meanwhile. @param {Run} run @param {number | null} event */
  #open(run, event) {
    this.run = run;
    this.#showRun(run);
    if (event !== null) {
      this.events = [...this.events.slice(0, run.kept), ...run.events];
      this.details = null;
      this.picture.logs.mark(run.named_entry);
      this.goTo(event);
    }
    if (!run.untried) return;
    this.#enqueue(async () => {
      if (this.run !== run || this.#isChanging) return;
      const next = await request({ type: "next" });
      this.#open(next, next.kept ? null : (firstSign(next) ?? 1));
    });
  }

  /** Requests run in order, so that an event always belongs to the run on the page. @param {() => Promise<void>} work */
  #enqueue(work) {
    this.#waiting += 1;
    change(document.body, "aria-busy", "true");
    this.#queue = this.#queue
      .then(work)
      .catch((error) => {
        if (!(error instanceof Refused)) reportError(error);
        write(byId("problem"), error.message);
        change(byId("problem"), "hidden", false);
      })
      .finally(() => change(document.body, "aria-busy", String(--this.#waiting > 0)));
  }

  /** @param {Run} run */
  #showRun(run) {
    const scenes = [["", "the first scene that fails"], ...run.scenes];
    byId("scene").replaceChildren(...scenes.map(([name, title]) => make("option", { value: name }, title)));
    byId("scene").value = run.rerun.scene;
    const runs = Array.from({ length: run.runs }, (_, row) => row + 1);
    byId("run").replaceChildren(...runs.map((value) => make("option", { value }, `run ${value} of ${run.runs}`)));
    byId("run").value = run.rerun.run;
    change(byId("run"), "disabled", run.has_failed);
    change(byId("verdict"), "data-failed", run.has_failed);
    const left = run.left_at;
    const back = () => this.load({ type: "run", recorded: true }, "", (recorded) => left ?? firstSign(recorded) ?? 1);
    const save = () => download("moves.json", run.moves_file);
    const ownRun = make(
      "p",
      { class: "buttons" },
      left !== null && `Your own run, after event ${left}.`,
      left !== null && button("Save moves", save, "For tf-raft learn check node --moves moves.json"),
      button(left === null ? "Discard your moves" : "Back to the recorded run", back),
    );
    refill(
      byId("verdict"),
      run.obstacle && make("p", { class: "error" }, run.obstacle),
      run.rerun.moves.length > 0 && ownRun,
      ...verdictRows(run.verdict),
      run.build_output && make("pre", {}, run.build_output),
    );
  }

  #show() {
    const { details, run } = this;
    if (!details || !run) return;
    const server = details.servers.find(({ name }) => name === this.server) ?? details.servers[0];
    showEvent(byId("event"), details, this);
    showServer(byId("server"), details, server, run.is_python, this);
    this.moves.show(details, server.name);
    this.picture.show(details, server.name);
  }

  /** @param {KeyboardEvent} event */
  onKey(event) {
    if (event.ctrlKey || event.metaKey || event.altKey || event.target instanceof HTMLInputElement) return;
    if (event.target instanceof HTMLSelectElement || isSwitchedOff(event)) return;
    /** @type {Record<string, (() => void) | undefined>} */
    const actions = {
      arrowleft: () => this.list.step(-1, event.shiftKey),
      arrowright: () => this.list.step(1, event.shiftKey),
      home: () => this.goTo(1),
      end: () => this.goTo(Infinity),
      s: () => this.goTo(this.details?.received?.sent_in ?? this.at),
      r: () => this.rerun(),
    };
    const action = actions[event.key.toLowerCase()];
    if (!action) return;
    event.preventDefault();
    action();
  }
}

/** @param {object} body */
async function request(body) {
  await ownerChecked;
  return ask("POST", "v1/debugger", body);
}

/** @param {Run} run */
function firstSign({ marks }) {
  return marks.find(([name]) => name === "first sign" || name === "progress ends")?.[1];
}

/** @param {string} name @param {object | null} value */
function download(name, value) {
  const file = new Blob([`${JSON.stringify(value, null, 2)}\n`], { type: "application/json" });
  const link = make("a", { href: URL.createObjectURL(file), download: name });
  link.click();
  URL.revokeObjectURL(link.href);
}

const page = new DebuggerPage();
addEventListener("keydown", (event) => page.onKey(event));
byId("rerun").after(characterKeysSwitch);
byId("rerun").addEventListener("click", () => page.rerun());
for (const id of ["scene", "run"]) {
  byId(id).addEventListener("change", () => {
    page.rerun({ scene: byId("scene").value, run: id === "run" ? Number(byId("run").value) : 1, moves: [] });
    byId("rows").focus(); // Otherwise the arrow keys would choose the next scene.
  });
}
page.load({ type: "run" }, "Loading…", (run) => firstSign(run) ?? (run.left_at === null ? 1 : Infinity));
