/** The marks on the timeline: terms of leaders, elections, faults, writes, commits and membership changes.
 *
 * @import {Moment, World} from "./types.js"
 */

import { leaderOf } from "./world.js";

/**
 * @typedef {"election" | "crash" | "return" | "cut" | "heal" | "write" | "commit" | "members" | "tell" | "violation"} MarkKind
 * @typedef {{at: number, kind: MarkKind, text: string}} Mark
 * @typedef {{at: number, term: number, leader: string | null}} LeaderTerm  Lasts until the next one.
 */

/** @type {Record<string, MarkKind>} */
const KINDS = {
  BecomeLeader: "election",
  Crash: "crash",
  Stop: "crash",
  Restart: "return",
  Fault: "cut",
  Heal: "heal",
  ClientRequest: "write",
  AdvanceCommitIndex: "commit",
  ChangeConfiguration: "members",
  Remove: "members",
  Tell: "tell",
  Violation: "violation",
};
/** Marks whose text is displayed above the picture. @type {Set<MarkKind>} */
export const CAPTIONS = new Set(["tell", "violation"]);

/** Frequent marks in a busy cluster. @type {Set<MarkKind>} */
export const FREQUENT = new Set(["write", "commit"]);
/** Of these, only one is shown within this time, because closer ones are indistinguishable. */
const CLOSE_S = 0.1;

/** Collects the marks and the terms of leaders from events. */
export class TimelineMarks {
  /** @type {Mark[]} */
  marks = [];
  /** @type {LeaderTerm[]} */
  leaderTerms = [];
  /** The time of the latest frequent mark of each kind. @type {Map<MarkKind, number>} */
  #latest = new Map();

  /** @param {Moment} moment @param {World} before @param {World} world */
  take({ event, at }, before, world) {
    const kind = KINDS[event.action];
    // All nodes start together at the beginning, so only a restart gets a mark. The simulator also reports faults of
    // servers and disks with this action, which do not affect the network.
    const isNews =
      (kind !== "return" || before.nodes[event.node ?? ""]?.role === "down") && (kind !== "cut" || event.network);
    if (kind && isNews && !this.#isClose(kind, at))
      this.marks.push({ at, kind, text: event.text ?? `${event.node ?? ""} ${event.action}`.trim() });
    if (event.state?.role || event.state?.term) this.#leaderTerm(at, world);
  }

  /** Drop all marks except those of these moments. @param {Moment[]} moments */
  keep(moments) {
    const [kept, at] = [new Set(moments.map((moment) => moment.at)), moments[0]?.at ?? 0];
    this.marks = this.marks.filter((mark) => kept.has(mark.at));
    this.leaderTerms = this.leaderTerms.filter(
      (leaderTerm, row) => leaderTerm.at >= at || !((this.leaderTerms[row + 1]?.at ?? Infinity) < at),
    );
  }

  /** @param {MarkKind} kind @param {number} at */
  #isClose(kind, at) {
    if (!FREQUENT.has(kind)) return false;
    const isClose = at - (this.#latest.get(kind) ?? -Infinity) < CLOSE_S;
    if (!isClose) this.#latest.set(kind, at);
    return isClose;
  }

  /** @param {number} at @param {World} world */
  #leaderTerm(at, world) {
    const leader = leaderOf(world);
    const last = this.leaderTerms[this.leaderTerms.length - 1];
    if (last?.leader === (leader?.id ?? null) && (!leader || last.term === leader.term)) return;
    this.leaderTerms.push({ at, term: leader?.term ?? last?.term ?? 0, leader: leader?.id ?? null });
  }
}
