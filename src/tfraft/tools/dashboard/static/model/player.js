/** The position of the page in the history, and how it advances. */

/** @import {History} from "./history.js" */

import { countUpTo } from "./binary_search.js";

/** The live display is delayed by this time, so that the arrival of a message is known when it is sent. */
export const DELAY_S = 0.25;
const RATES = [0.01, 0.05, 0.1, 0.25, 0.5, 1, 2, 4];

/** A position that advances while playing, follows the present while `live`, and can be set to any time. */
export class Player {
  at = 0;
  playing = true;
  rate = 1;
  /** The time at which playing stops. @type {number | null} */
  until = null;

  /** @param {boolean} live  Whether to follow a running cluster. */
  constructor(live) {
    this.live = live;
  }

  /**
   * Advance by `seconds` of display time; `present` is the current time in the cluster.
   *
   * @param {number} seconds
   * @param {History} history
   * @param {number} present
   */
  pass(seconds, history, present) {
    if (this.live) {
      this.at = Math.max(history.begins, present + history.heldS - DELAY_S);
    } else if (this.playing) {
      const end = Math.min(this.until ?? Infinity, history.ends);
      this.at = Math.min(this.at + seconds * this.rate, end);
      if (this.at === this.until) this.playing = false;
    }
  }

  /** @param {number} at @param {History} history */
  seek(at, history) {
    this.live = false;
    this.until = null;
    this.at = Math.min(Math.max(at, history.begins), history.ends);
  }

  /**
   * Stop, and go to the next or previous event in the list of events. Other events are skipped, because there are
   * hundreds of heartbeats between two of them.
   *
   * @param {-1 | 1} direction
   * @param {History} history
   */
  step(direction, history) {
    const { moments } = history.notableEvents;
    const passed = countUpTo(moments, this.at, (moment) => moment.at);
    const isAtOne = moments[passed - 1]?.at === this.at;
    const next = direction > 0 ? moments[passed] : moments[passed - (isAtOne ? 2 : 1)];
    this.playing = false;
    this.seek(next?.at ?? (direction > 0 ? history.ends : history.begins), history);
  }

  /** Follow the present again. */
  follow() {
    this.live = true;
    this.playing = true;
    this.rate = 1;
  }
}

/**
 * The next lower or higher speed; unchanged at the end of the scale.
 *
 * @param {number} rate
 * @param {-1 | 1} direction
 * @param {number} [fastest]
 */
export function nextRate(rate, direction, fastest = Infinity) {
  const rates = RATES.filter((one) => (direction < 0 ? one < rate : one > rate && one <= fastest));
  return (direction < 0 ? rates[rates.length - 1] : rates[0]) ?? rate;
}
