/** An exercise beside the picture: its goals, the buttons that it needs, and the state after the latest move.
 *
 * @import {Cluster} from "./cluster.js"
 * @import {Lab} from "./lab.js"
 * @import {Move, Offer, Row} from "./moves.js"
 */

import { Refused } from "../../server/api.js";
import { arrange, change, make, write } from "../../view/dom.js";
import { announce } from "./announcer.js";
import { labelOf } from "./moves.js";
import { formatted, inTurn } from "./steps.js";

/**
 * @typedef {object} Turn  A move of the reader, and its effect.
 * @property {string} verb
 * @property {string} id  Empty if the move concerns no single server.
 * @property {Cluster} before
 * @property {Cluster} after
 * @property {string} request  The latest command of the client, unless it was answered before this move.
 * @property {string | null} answer  Its answer; null if there is none yet.
 * @property {string[]} open  All commands that had no answer at some time during this move, the oldest first.
 *
 * @typedef {object} Goal
 * @property {string} text
 * @property {(turn: Turn, earlier: Turn[]) => boolean} isReached
 * @property {(turn: Turn, earlier: Turn[]) => string | false} [hint]  Why a move that came close does not count.
 *
 * @typedef {object} Exercise
 * @property {Offer[]} offers
 * @property {Goal[]} goals  The reader reaches them in this order.
 */

export class ExerciseView {
  /** @type {Turn[]} */
  #turns = [];
  /** The number of goals that have been reached. */
  #reached = 0;
  #isMoving = false;
  /** @type {Row[]} */
  #rows = [];
  #goals = make("ol", { class: "goals" });
  #moves = make("div", { class: "moves", role: "group", "aria-label": "Your moves", tabindex: -1 });
  #state = make("p", { class: "state" });
  element = make("div", { class: "exercise" }, this.#goals, this.#moves, this.#state);

  /**
   * @param {Exercise} exercise
   * @param {Lab} lab
   * @param {(task: () => Promise<void>) => void} work  Runs a move, during which the reader cannot leave the step.
   * @param {() => void} onSolved
   */
  constructor(exercise, lab, work, onSolved) {
    this.exercise = exercise;
    this.lab = lab;
    this.work = work;
    this.onSolved = onSolved;
    this.#update(stateOf(lab.now));
  }

  /** The moves that the exercise allows now. */
  get moves() {
    return this.#rows.flatMap(({ moves }) => moves);
  }

  /** Start from the true state: the picture of the last experiment may have stopped short of it. */
  async begin() {
    this.#lock();
    await this.lab.halt();
    this.#update(stateOf(this.lab.now));
  }

  /** Make a move, unless another one is under way. @param {Move} move */
  press(move) {
    if (!this.#isMoving) this.work(() => this.#play(move));
  }

  #lock() {
    this.#isMoving = true;
    for (const button of this.#moves.querySelectorAll("button")) change(button, "aria-disabled", "true");
  }

  /** @param {Move} move */
  async #play({ verb, id = "", run }) {
    const { lab } = this;
    const before = lab.now;
    const { waiting } = lab;
    const wasWaiting = lab.exchange?.answer === null;
    const sentBefore = lab.sent.length;
    this.#lock();
    write(this.#state, "Watch the picture …");
    const refusal = await run(lab).catch(reasonOf);
    await lab.halt();
    const sent = lab.sent.slice(sentBefore).map(({ command }) => command);
    const exchange = wasWaiting || sent.length ? lab.exchange : null;
    const turn = {
      verb,
      id,
      before,
      after: lab.now,
      request: exchange?.request ?? "",
      answer: exchange?.answer ?? null,
      open: [...waiting, ...sent],
    };
    if (refusal) this.#update(refusal);
    else this.#judge(turn);
  }

  /** @param {Turn} turn */
  #judge(turn) {
    const { goals } = this.exercise;
    const goal = goals[this.#reached];
    const isReached = goal?.isReached(turn, this.#turns);
    const hint = !isReached && goal?.hint?.(turn, this.#turns);
    this.#turns.push(turn);
    if (isReached) this.#reached += 1;
    const notes = [noteOnTerms(turn), noteOnAnswers(turn, this.lab.waiting), ...notesOnCopies(turn, this.lab.sent)];
    const state = [stateOf(turn.after), ...notes, hint].filter(Boolean).join(" ");
    this.#update(state);
    this.#state.scrollIntoView({ block: "nearest" });
    if (!isReached) announce(state);
    else if (this.#reached < goals.length) announce(state, `Goal ${this.#reached} is reached.`);
    else this.onSolved();
  }

  /** @param {string} state */
  #update(state) {
    const { goals, offers } = this.exercise;
    this.#isMoving = false;
    const hadFocus = this.#moves.contains(document.activeElement);
    this.#goals.replaceChildren(...goals.map(({ text }, row) => goalItem(text, row, this.#reached)));
    this.#rows = offers.map((offer) => offer(this.lab.now, this.#turns));
    // Buttons are kept by their position, so that the focus stays when Kill turns into Start.
    arrange(
      this.#moves,
      this.#rows.keys(),
      (row) => row,
      (row) => rowItem(this.#rows[row]),
      (item, row) => this.#updateButtons(/** @type {Element} */ (item.lastElementChild), row),
    );
    if (hadFocus && !this.#moves.contains(document.activeElement)) this.#moves.focus();
    write(this.#state, state);
  }

  /** @param {Element} place @param {number} row */
  #updateButtons(place, row) {
    const { moves } = this.#rows[row];
    arrange(
      place,
      moves.keys(),
      (column) => column,
      (column) => make("button", { type: "button", click: () => this.press(this.#rows[row].moves[column]) }),
      (button, column) => {
        write(button, labelOf(moves[column]));
        change(button, "aria-disabled", "false");
      },
    );
  }
}

/** @param {string} text @param {number} row @param {number} reached */
function goalItem(text, row, reached) {
  const isReached = row < reached;
  const mark = make("span", { class: "goal-mark" }, isReached ? "✓" : String(row + 1));
  const attributes = { "data-reached": isReached, "aria-current": row === reached && "step" };
  return make("li", attributes, mark, make("span", {}, ...formatted(text)));
}

/** @param {Row} row */
function rowItem({ caption }) {
  const buttons = make("div", { class: "row" });
  if (!caption) return make("div", {}, buttons);
  const attributes = { role: "group", "aria-label": caption.replaceAll("`", "") };
  return make("div", attributes, make("p", {}, ...formatted(caption)), buttons);
}

/** The reason why the cluster has refused a move. Other errors end the lesson. @param {unknown} error */
function reasonOf(error) {
  if (error instanceof Refused) return `That was refused: ${error.message}`;
  throw error;
}

/** Why a term is higher than one election would explain; empty if none is. @param {Turn} turn */
function noteOnTerms({ before, after }) {
  if (!after.leader) return "";
  const { term } = after.nodes[after.leader];
  const ahead = after.running.find((id) => after.nodes[id].term > term);
  if (ahead) return `${ahead} is in term ${after.nodes[ahead].term}: each failed election raises its term.`;
  // The picture may have shown this term before, at another server. So the sentence names its server.
  const hasJumped = (/** @type {string} */ id) => after.nodes[id]?.term === term && term > before.nodes[id].term + 1;
  const jumper = [before.leader, ...before.running].find((id) => id && hasJumped(id));
  if (!jumper) return "";
  const jump = `The term of ${jumper} jumped from ${before.nodes[jumper].term} to ${term}`;
  return `${jump}: failed elections raise terms, too, and all servers adopt the highest.`;
}

/** Which commands wait, or why their answers need not follow their order. @param {Turn} turn @param {string[]} waiting */
function noteOnAnswers({ open }, waiting) {
  if (waiting.length) return `The client is waiting for ${inTurn(waiting)}.`;
  if (open.length < 2 || open.every((command) => command.startsWith("GET"))) return "";
  const order = `${inTurn(open)} were waiting at the same time, so they may take effect in any order`;
  if (!open.some((command) => command.startsWith("GET"))) return `${order}.`;
  return `${order}: a read need not see a write that had no OK when the read began.`;
}

/** A sentence for each command of this move that is in the leader's log more than once. @param {Turn} turn @param {Lab["sent"]} sent */
function notesOnCopies({ open, after: { nodes, leader } }, sent) {
  return open.flatMap((text) => {
    const { after = 0 } = sent.findLast(({ command }) => command === text) ?? {};
    const copies = nodes[leader]?.log.filter(({ command, index }) => command === text && index > after) ?? [];
    if (copies.length < 2) return [];
    const indexes = inTurn(copies.map(({ index }) => String(index)));
    return `The client had no answer to ${text}, and repeated it, so it is in entries ${indexes}. Only the first is executed, as lesson 11 explains.`;
  });
}

/** @param {Cluster} now */
function stateOf({ running, voters, leader, nodes }) {
  const count = `Running: ${running.length} of ${voters.length}.`;
  const claimant = running.find((id) => nodes[id].role === "leader");
  if (leader) return `${count} ${leader} leads term ${nodes[leader].term}.`;
  if (claimant) return `${count} ${claimant} still calls itself the leader, but reaches no majority.`;
  return `${count} There is no leader.`;
}
