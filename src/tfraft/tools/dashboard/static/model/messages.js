/** Matches the sending and the arrival of each message by its id, and finds the messages in transit at a given time.
 *
 * @import {TrackedMessage, Message, Moment, TraceEvent, World} from "./types.js"
 */

import { countUpTo } from "./binary_search.js";

/** Maximum number of messages that have not arrived; older ones are dropped. */
const WAITING_AT_MOST = 2000;

/** What a heartbeat can change in the picture, besides the timer. */
const EFFECTS = ["term", "role", "commit"];

/** @param {TrackedMessage} message */
const isOnItsWay = ({ arrived, dropped }) => !arrived && !dropped;

/** Pairs the events of each message. */
export class MessageTracker {
  /** @type {TrackedMessage[]} In the order of sending. */
  messages = [];
  /** @type {Map<number, TrackedMessage>} */
  #waiting = new Map();
  /** Whether the heartbeats of a read stand out. In a cluster with steady reads, all heartbeats would. */
  marksReads = false;
  /** @type {Map<string, number>} The latest round of reads, for each link and kind of message. */
  #rounds = new Map();

  /**
   * The message that arrives or is lost with `event`.
   *
   * @param {TraceEvent} event
   * @returns {TrackedMessage | undefined}
   */
  arriving({ node, message }) {
    const latest = message && node !== message.from ? this.#waiting.get(message.id) : undefined;
    if (!latest?.arrived) return latest;
    // Identical messages have the same id. If the latest has arrived, this may be an earlier one.
    const earlier = this.messages.slice(-LOOKED_AT);
    return earlier.findLast(({ id, arrived, dropped }) => id === latest.id && !arrived && !dropped) ?? latest;
  }

  /**
   * The messages that must be seen to arrive before `event` is shown. A heartbeat counts only if it has an effect.
   *
   * @param {TraceEvent} event
   * @returns {TrackedMessage[]}
   */
  awaitedBy(event) {
    const { action, node, state = {}, message } = event;
    const refuses = message?.fields?.success === false && message.from === node;
    let cause = this.arriving(event);
    if (refuses) cause = this.messages.findLast((one) => one.to === node && one.from === message.to && one.arrived);
    // A trace has the new term before the arrival of its message, so any message with that term may be the cause.
    const causes = action === "UpdateTerm" ? this.#onTheirWay(node, state.term) : cause ? [cause] : [];
    const latest = causes.at(-1);
    if (latest?.routine && (refuses || EFFECTS.some((name) => name in state))) latest.hasEffect = true;
    return causes.filter(({ routine, hasEffect }) => !routine || hasEffect);
  }

  /** @param {string | undefined} to @param {number | undefined} term */
  #onTheirWay(to, term) {
    return this.messages.slice(-LOOKED_AT).filter((one) => one.to === to && one.term === term && isOnItsWay(one));
  }

  /**
   * The message that is sent, arrives or is lost at this moment, if any. `world` is the state before it.
   *
   * @param {Moment} moment
   * @param {World} world
   * @returns {TrackedMessage | undefined}
   */
  take(moment, world) {
    const { node, message, action } = moment.event;
    const tracked = this.arriving(moment.event);
    if (tracked && action === "DropMessage") tracked.dropped = true;
    else if (tracked && node === tracked.to) tracked.arrived ??= moment;
    else if (message && node === message.from) return this.#send(moment, message, world);
    return tracked;
  }

  /** Drop all messages except those sent at these moments. @param {Moment[]} moments */
  keep(moments) {
    const kept = new Set(moments);
    this.messages = this.messages.filter(({ sent }) => kept.has(sent));
  }

  /** Whether it is the first of its round on its link. Later heartbeats repeat the number. @param {Message} message */
  #startsRound({ from, to, kind, fields }) {
    const link = `${from} ${to} ${kind}`;
    const before = this.#rounds.get(link) ?? 0;
    const round = Number(fields?.read_round ?? 0);
    this.#rounds.set(link, round);
    return round > before;
  }

  /** @param {Moment} sent @param {Message} message @param {World} world */
  #send(sent, message, world) {
    const hasNoNews = isRoutine(message, world);
    const startsRound = this.#startsRound(message);
    const isOfRead = this.marksReads && startsRound && hasNoNews;
    const tracked = { ...message, sent, arrived: null, dropped: false, routine: hasNoNews && !isOfRead, isOfRead };
    this.messages.push(tracked);
    this.#waiting.set(message.id, tracked);
    if (this.#waiting.size > WAITING_AT_MOST) this.#waiting.delete(this.#waiting.keys().next().value ?? 0);
    return tracked;
  }
}

/**
 * The number of entries in a message.
 *
 * @param {Message} message
 * @returns {number}
 */
export function entriesIn({ fields }) {
  const entries = /** @type {{count: number} | undefined} */ (fields?.entries);
  return entries?.count ?? 0;
}

/** Whether it is an AppendEntries without entries. @param {Message} message */
export function isHeartbeat(message) {
  if (message.own) return Boolean(message.routine);
  return message.kind === "AppendEntries" && entriesIn(message) === 0;
}

/**
 * Whether it is a heartbeat, or an answer that tells the leader nothing new.
 *
 * @param {Message} message
 * @param {World} world
 */
function isRoutine(message, world) {
  const { kind, fields, from, to } = message;
  if (isHeartbeat(message)) return true;
  if (message.own || kind !== "AppendEntriesReply" || fields?.success === false) return false;
  return Number(fields?.match_index ?? 0) <= (world.nodes[to]?.match[from] ?? 0);
}

/** Minimum time in seconds for which a message is visible. */
export const MIN_TRANSIT_S = 0.45;
/** A lost message is visible for this time, and gets half way. */
const LOST_AFTER_S = 1.2;
/** Minimum distance in time between AppendEntries messages on a busy link, so that they are readable. */
const APART_S = 0.2;
/** Maximum number of messages checked; older ones have arrived. */
const LOOKED_AT = 1000;

/**
 * A message in transit, and the part of its way that it has covered.
 *
 * @typedef {{message: TrackedMessage, part: number, willArrive: boolean}} InTransit
 */

/**
 * The messages visible at `at`, if one second of display time is `rate` seconds of the cluster. Of several messages in
 * quick succession on one link, only one is shown.
 *
 * @param {TrackedMessage[]} messages
 * @param {number} at
 * @param {number} rate
 * @param {(message: Message) => number} [delayOf]  The seconds for which a slow network holds a message back.
 * @returns {InTransit[]}
 */
export function inTransitAt(messages, at, rate, delayOf = () => 0) {
  const seen = new Set();
  const sentBy = countUpTo(messages, at, (message) => message.sent.at);
  return messages.slice(Math.max(0, sentBy - LOOKED_AT), sentBy).flatMap((message) => {
    const sent = message.sent.at;
    // Show the first message per link in each interval of time, so that a visible message stays until it arrives.
    const interval = Math.floor(sent / (apart(message) * rate));
    const place = [message.from, message.to, message.kind, message.routine, message.hasEffect, interval].join(" ");
    if (seen.has(place)) return [];
    seen.add(place);
    const delay = message.arrived || message.dropped ? 0 : delayOf(message);
    const willArrive = Boolean(message.arrived) || delay > 0;
    // In fast motion, only a message without an effect may stay longer: any other would arrive after its effect.
    const shortest = MIN_TRANSIT_S * (message.routine && !message.hasEffect ? rate : Math.min(rate, 1));
    const lasts = Math.max((message.arrived?.at ?? sent + (delay || LOST_AFTER_S)) - sent, shortest);
    return at < sent + lasts ? [{ message, part: (at - sent) / lasts, willArrive }] : [];
  });
}

/**
 * @param {TrackedMessage} message
 */
function apart({ arrived, routine }) {
  if (!arrived) return LOST_AFTER_S;
  return routine ? MIN_TRANSIT_S : APART_S;
}
