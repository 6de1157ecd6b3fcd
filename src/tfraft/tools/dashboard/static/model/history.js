/** All events that the page has, and the state of the cluster after any of them.
 *
 * @import {Header, Moment, TraceEvent, World} from "./types.js"
 * @import {MaxDelay} from "./display_time.js"
 */

import { countUpTo } from "./binary_search.js";
import { RECORDED, RequestRate, displayTimeOf, timeAfter } from "./display_time.js";
import { MessageTracker } from "./messages.js";
import { NotableEvents } from "./notable_events.js";
import { thinned } from "./thinning.js";
import { TimelineMarks } from "./timeline_marks.js";
import { NOTHING, after } from "./world.js";

const WORLD_EVERY = 64;
/** For this time after an election, entries may use its slow motion, too. It has used up that of a write. */
const FIRST_ENTRIES_S = 0.3;

/** Events are added at the end. If there is a limit, the oldest ones are dropped. */
export class History {
  /** @type {Moment[]} */
  moments = [];
  /** The state after the last event. */
  latest = NOTHING;
  /** The seconds for which a lesson has held its cluster while the picture went on. Display times include them. */
  heldS = 0;
  tracker = new MessageTracker();
  marks = new TimelineMarks();
  notableEvents = new NotableEvents();
  /** The events that the server has added for each command of a page. @type {Map<string, Moment[]>} */
  byTag = new Map();
  /** The state before the first event. */
  #base = NOTHING;
  #sinceWorld = 0;
  #electedAt = -Infinity;
  #requestRate = new RequestRate();
  /** @type {{count: number, world: World}} */
  #last = { count: 0, world: NOTHING };

  /** @param {Header} header @param {MaxDelay} maxDelay @param {number} [limit]  Maximum number of events. */
  constructor(header, maxDelay, limit = Infinity) {
    this.header = header;
    this.maxDelay = maxDelay;
    this.limit = limit;
  }

  /** The display times of the first and the last event. */
  get begins() {
    return this.moments[0]?.at ?? 0;
  }

  get ends() {
    return this.moments[this.moments.length - 1]?.at ?? 0;
  }

  /** @param {TraceEvent} event */
  add(event) {
    const causes = this.tracker.awaitedBy(event);
    this.#requestRate.take(event);
    if (event.action === "BecomeLeader") this.#electedAt = event.t;
    const maxDelay = { ...this.maxDelay };
    if (this.#requestRate.isHigh && this.maxDelay !== RECORDED) maxDelay.write = 0;
    else if (event.t < this.#electedAt + FIRST_ENTRIES_S) maxDelay.write += maxDelay.election;
    /** @type {Moment} */
    const moment = { event, at: displayTimeOf(event, this.moments.at(-1), causes, maxDelay, this.heldS) };
    const tracked = this.tracker.take(moment, this.latest);
    moment.isHeartbeat =
      Boolean(tracked?.routine) && !event.log && Object.keys(event.state ?? {}).every((name) => name === "timeout_at");
    const before = this.latest;
    this.latest = after(before, event);
    this.marks.take(moment, before, this.latest);
    const [node, nodeBefore] = [this.latest, before].map(({ nodes }) => nodes[event.node ?? ""]);
    moment.isLoss = Boolean(nodeBefore && node.lost !== nodeBefore.lost);
    this.notableEvents.take(moment, tracked);
    if (++this.#sinceWorld === WORLD_EVERY) {
      moment.world = this.latest;
      this.#sinceWorld = 0;
    }
    if (event.tag) this.byTag.set(event.tag, [...(this.byTag.get(event.tag) ?? []), moment]);
    this.moments.push(moment);
    if (this.moments.length > this.limit) this.#forget();
  }

  /**
   * The number of events displayed up to `at`.
   *
   * @param {number} at
   */
  countAt(at) {
    return countUpTo(this.moments, at, (moment) => moment.at);
  }

  /**
   * The state after the first `count` events.
   *
   * @param {number} count
   * @returns {World}
   */
  world(count) {
    if (count === this.moments.length) return this.latest;
    let from = count;
    while (from > 0 && from !== this.#last.count && !this.moments[from - 1].world) from -= 1;
    let world = from === this.#last.count ? this.#last.world : (this.moments[from - 1]?.world ?? this.#base);
    for (; from < count; from += 1) world = after(world, this.moments[from].event);
    this.#last = { count, world };
    return world;
  }

  /**
   * The time in the cluster when the page shows `at`, interpolated between two events.
   *
   * @param {number} at
   */
  timeAt(at) {
    const count = this.countAt(at);
    const [before, next] = [this.moments[count - 1], this.moments[count]];
    if (!before) return next?.event.t ?? 0;
    if (!next) return timeAfter(before, at, this.heldS);
    return before.event.t + ((at - before.at) / (next.at - before.at)) * (next.event.t - before.event.t);
  }

  /**
   * Free a quarter of the limit: drop older heartbeats first, then other routine events, then the messages of
   * elections, and finally the oldest events.
   */
  #forget() {
    const most = this.limit - Math.ceil(this.limit / 4);
    const recent = Math.ceil(this.limit / 2);
    const now = this.latest.t;
    const known = Object.keys(this.#base.nodes);
    const [older, newer] = [this.moments.slice(0, recent), this.moments.slice(recent)];
    let moments = [...older.filter(({ isHeartbeat }) => !isHeartbeat), ...newer];
    if (moments.length > most) moments = [...thinned(moments.slice(0, -recent), now, known), ...moments.slice(-recent)];
    if (moments.length > most)
      moments = [...thinned(moments.slice(0, -recent / 2), now, known, true), ...moments.slice(-recent / 2)];
    const gone = moments.splice(0, Math.max(moments.length - most, 0));
    this.#base = gone.reduce((world, { event }) => after(world, event), this.#base);
    for (const { event } of gone) this.byTag.delete(event.tag ?? "");
    this.moments = moments;
    this.#last = { count: 0, world: this.#base };
    for (const part of [this.tracker, this.marks, this.notableEvents]) part.keep(moments);
  }
}
