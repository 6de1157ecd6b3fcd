/** The event stream of a live cluster.
 *
 * @import {Header, TraceEvent} from "../model/types.js"
 */

import { checkedHeader } from "../model/trace.js";
import { addressOf } from "./api.js";

/** Maximum correction of the clock per event. */
const DRIFT_S = 0.0001;
/** A page that reads an event this late is too slow for its cluster. */
const MAX_LAG_S = 1;
const LAG_MARGIN_S = 0.1;
const CHECK_EVERY_MS = 1000;
/** A stream without events for this long is replaced: a proxy may keep it open although its server is gone. */
const SILENCE_S = 5;
/** Well below `SERVER_LINGER_S` in `cluster_view.py`, since the timers of a hidden page can be a minute late. */
const HIDDEN_VISIT_EVERY_S = 60;

/** Receives events, and replaces a stream that ends, fails or stays silent. The browser's own retries are not enough:
 * they end with the first response that is not a stream, such as the 503 of a proxy.
 *
 * A new stream asks for the last event again. So one that works always delivers an event, even in a quiet cluster.
 *
 * A browser opens only six connections to a server, for all its tabs. So a hidden page closes its stream, and continues
 * when it is shown again. Meanwhile it connects for a moment now and then, so that the server keeps recording. */
export class EventStream {
  /** Whether the latest attempt to connect has failed. */
  isDisconnected = false;
  /** The difference between the cluster's clock and ours, based on the event with the shortest delay. */
  #ahead = -Infinity;
  /** The time at which the connection was lost; the clock stops until it is restored. @type {number | null} */
  #stopped = 0;
  /** @type {EventSource | null} */
  #source = null;
  /** Whether the current stream has delivered an event. */
  #hasDelivered = false;
  #silentSince = 0;
  #lastId = "";
  #idBeforeLast = "";
  /** Undefined for the stream of a worker. */
  #timer;
  #begin;
  #add;

  /**
   * @param {(header: Header) => void} begin  Called again if the server cannot continue from the last event.
   * @param {(event: TraceEvent) => void} add
   */
  constructor(begin, add) {
    this.#begin = begin;
    this.#add = add;
    this.#source = this.#connect();
    if ("isFromWorker" in this.#source) return; // It uses no connection, and ends only with its cluster.
    this.#timer = setInterval(this.#check, CHECK_EVERY_MS);
    document.addEventListener("visibilitychange", this.#check);
  }

  close() {
    clearInterval(this.#timer);
    document.removeEventListener("visibilitychange", this.#check);
    this.#disconnect();
  }

  #check = () => {
    const silentS = here() - this.#silentSince;
    if (this.#source && silentS > SILENCE_S) this.#giveUp();
    if (!document.hidden || silentS > HIDDEN_VISIT_EVERY_S) this.#source ??= this.#connect();
    else if (this.#hasDelivered) this.#disconnect();
  };

  #giveUp() {
    this.isDisconnected = !this.#hasDelivered;
    this.#disconnect();
  }

  #disconnect() {
    this.#source?.close();
    this.#source = null;
  }

  #connect() {
    this.#hasDelivered = false;
    this.#silentSince = here();
    const query = this.#idBeforeLast && `?after=${this.#idBeforeLast}`;
    const source = new EventSource(addressOf(`v1/events${query}`));
    source.addEventListener("open", () => (this.#stopped = null));
    source.addEventListener("error", () => {
      this.#stopped ??= this.present;
      this.#giveUp();
    });
    source.addEventListener("pause", () => this.#setRunning(false));
    source.addEventListener("resume", () => this.#setRunning(true));
    source.addEventListener("header", (message) => {
      this.#lastId = "";
      this.#idBeforeLast = "";
      this.#begin(checkedHeader(JSON.parse(message.data)));
    });
    source.addEventListener("message", (message) => this.#receive(message));
    return source;
  }

  /** @param {MessageEvent<string>} message */
  #receive({ data, lastEventId }) {
    this.isDisconnected = false;
    this.#hasDelivered = true;
    this.#silentSince = here();
    if (document.hidden && this.#timer) this.#disconnect();
    if (lastEventId && lastEventId === this.#lastId) return;
    this.#idBeforeLast = this.#lastId;
    this.#lastId = lastEventId;
    const event = JSON.parse(data);
    // Events arrive in batches, with a small delay. The correction follows a clock that runs at another speed.
    this.#ahead = Math.max(event.t - here(), this.#ahead - DRIFT_S);
    this.#add(event);
    if (this.present - event.t > MAX_LAG_S) this.#catchUp(event.t);
  }

  /** Stop the cluster of a worker until we have read its events. @param {number} t  The time of a late one. */
  #catchUp(t) {
    if (!this.#source || !("catchUp" in this.#source) || this.#stopped !== null) return;
    /** @type {any} */ (this.#source).catchUp();
    // If our clock is merely ahead, each event would stop the cluster again.
    if (this.#stopped !== null) this.#stopped = Math.min(this.#stopped, t + MAX_LAG_S - LAG_MARGIN_S);
  }

  /** Stop the clock, or let it continue from there, for a cluster whose own time does the same. @param {boolean} isRunning */
  #setRunning(isRunning) {
    if (isRunning && this.#stopped !== null) this.#ahead = this.#stopped - here();
    this.#stopped = isRunning ? null : this.present;
  }

  /** The current time in the cluster. */
  get present() {
    return this.#stopped ?? here() + this.#ahead;
  }
}

function here() {
  return performance.now() / 1000;
}
