/** Judges the picture frame by frame, by the trace that it shows:
 *
 * 1. No term, vote, role, entry, truncation, commit mark or match index changes while the message that causes the change
 *    is still drawn on its way.
 * 2. No write is answered before it is shown as committed.
 * 3. No message that was delivered is drawn as lost. A live trace omits the arrival of some heartbeats, so in a picture
 *    without a fault, no message at all may be drawn as lost.
 *
 * A live picture must not fall ever further behind its cluster. So it *skips ahead*, and may break the first rule, while
 * it is already `MAX_BEHIND_S` behind, or while writes come faster than a person can follow them.
 *
 * The oracle finds the causes in the events alone, and does not use the page's own pairs of sending and arrival. It has
 * no imports, so that `drawn_picture.py` can also run it in a browser.
 */

const JUDGED = ["term", "voted_for", "votes", "role", "last", "commit", "match"];
/** The steps that directly follow the arrival of their cause, and the kinds of message that can be that cause. */
const CAUSED_BY = { BecomeLeader: ["RequestVoteReply"], Timeout: ["PreVoteReply", "TimeoutNow"] };
/** The part of its way from which a message touches its receiver. */
const ARRIVED_FROM = 0.98;
/** The part of its way from which `view/messages.js` strikes out a message that will not arrive. */
const LOST_FROM = 0.6;
const MAX_BEHIND_S = 2.5;
/** A person cannot follow more requests than this within `BUSY_S`. */
const MAX_FOLLOWED = 4;
const BUSY_S = 3;

const isArrival = ({ action, node, message }) => Boolean(message) && node === message.to && action !== "DropMessage";
const isSending = ({ action, node, message }) => Boolean(message) && node === message.from && action !== "DropMessage";
const changesOf = ({ state = {}, log }) => [...JUDGED.filter((name) => name in state), ...(log ? ["log"] : [])];
const struckOutIn = ({ inTransit }) => inTransit.filter(({ willArrive, part }) => !willArrive && part > LOST_FROM);
const nameOf = ({ kind, from, to }) => `${kind} from ${from} to ${to}`;

/** Watches the frames of one history. */
export class PictureOracle {
  #frames = [];
  /** How far behind its cluster each moment is shown, in seconds. */
  #behind = new Map();
  /** The write whose answer is not shown yet. */
  #waiting = null;
  #earlyAnswers = [];
  /** The number of answers to writes that were judged. */
  answers = 0;

  /** @param {boolean} maySkipAhead  Whether the picture follows a live cluster. */
  constructor(history, maySkipAhead) {
    this.history = history;
    this.maySkipAhead = maySkipAhead;
  }

  /** Take the frame at the position `at`, which draws these messages, and may show a cluster without any fault. */
  watch(at, inTransit, isFaultless = false) {
    const { moments, heldS } = this.history;
    for (const moment of moments.slice(this.#behind.size)) this.#behind.set(moment, moment.at - moment.event.t - heldS);
    if (inTransit.length) this.#frames.push({ at, inTransit, isFaultless });
  }

  /** Take the client's latest request and its answer, as the frame at the position `at` shows them. */
  watchClient(at, { request, answer }) {
    if (!/^(SET|DEL|INCR) /.test(request)) return;
    const nodes = Object.values(this.history.world(this.history.countAt(at)).nodes);
    if (answer === null && this.#waiting?.request !== request)
      this.#waiting = { request, after: Math.max(...nodes.map(({ commit }) => commit)), isCommitted: false };
    const write = this.#waiting;
    if (write?.request !== request) return;
    write.isCommitted ||= nodes.some(({ log, commit }) =>
      log.some(({ index, command }) => command === request && write.after < index && index <= commit),
    );
    if (answer === null) return;
    this.#waiting = null;
    if (!/^(OK|\(integer\))/.test(answer)) return;
    this.answers += 1;
    if (!write.isCommitted) this.#earlyAnswers.push(`${request} is answered before its commit`);
  }

  /** What the frames so far have shown wrongly, in sentences. */
  faults() {
    const copies = this.#copiesById();
    return [...new Set([...this.#earlyEffects(copies), ...this.#earlyAnswers, ...this.#falseLosses(copies)])];
  }

  /** Identical messages have one id, and look alike. So the oracle counts them, instead of telling them apart. */
  #copiesById() {
    const copies = new Map();
    const effects = this.#firstEffects();
    for (const moment of this.history.moments) {
      const { event } = moment;
      if (!event.message) continue;
      if (!copies.has(event.message.id)) copies.set(event.message.id, { sent: 0, arrivals: [] });
      if (isSending(event)) copies.get(event.message.id).sent += 1;
      if (isArrival(event)) copies.get(event.message.id).arrivals.push({ effect: effects.get(moment) });
    }
    return copies;
  }

  /** For each arrival that changes something, the first moment that shows such a change. */
  #firstEffects() {
    const effects = new Map();
    const previousOf = {};
    for (const moment of this.history.moments) {
      const { event } = moment;
      const previous = previousOf[event.node];
      previousOf[event.node] = moment;
      // A trace has a new term just before the arrival of the message that brings it.
      if (isArrival(event) && previous?.event.action === "UpdateTerm") effects.set(moment, previous);
      else if (isArrival(event) && changesOf(event).length) effects.set(moment, moment);
      const follows =
        previous && isArrival(previous.event) && CAUSED_BY[event.action]?.includes(previous.event.message.kind);
      if (follows && !effects.has(previous)) effects.set(previous, moment);
    }
    return effects;
  }

  *#earlyEffects(copies) {
    for (const { at, inTransit } of this.#frames) {
      const coming = inTransit.filter(({ message, part }) => message.arrived && part < ARRIVED_FROM);
      for (const { message } of coming) {
        const { arrivals } = copies.get(message.id);
        const shown = arrivals.map(({ effect }) => effect).filter((effect) => effect?.at <= at);
        const drawn = coming.filter((one) => one.message.id === message.id);
        const effect = shown.at(-1);
        if (drawn.length <= arrivals.length - shown.length || !effect || this.#isSkipping(effect)) continue;
        const { t, node } = effect.event;
        yield `${t}: ${node} shows a new ${changesOf(effect.event).join(", ")} before the ${nameOf(message)} arrives`;
      }
    }
  }

  *#falseLosses(copies) {
    for (const { message } of this.#frames.filter(({ isFaultless }) => isFaultless).flatMap(struckOutIn))
      yield `${message.sent.event.t}: the ${nameOf(message)} is drawn as lost without a fault`;
    const lost = [...new Set(this.#frames.flatMap(struckOutIn).map(({ message }) => message))];
    for (const message of lost) {
      const { sent, arrivals } = copies.get(message.id);
      if (lost.filter(({ id }) => id === message.id).length > sent - arrivals.length)
        yield `${message.sent.event.t}: the ${nameOf(message)} was delivered, but is drawn as lost`;
    }
  }

  #isSkipping(moment) {
    if (!this.maySkipAhead) return false;
    const { t } = moment.event;
    const requests = this.history.moments.filter(
      ({ event }) => event.action === "ClientRequest" && t - BUSY_S < event.t && event.t <= t,
    );
    return this.#behind.get(moment) >= MAX_BEHIND_S - 0.01 || requests.length > MAX_FOLLOWED;
  }
}
