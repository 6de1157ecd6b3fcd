/** What the page displays: a history, and a position in it.
 *
 * @import {Header} from "./types.js"
 */

import { LIVE, RECORDED } from "./display_time.js";
import { History } from "./history.js";
import { DELAY_S, Player } from "./player.js";
import { readTrace } from "./trace.js";

/** Number of events kept for a live cluster. Elections and faults are kept for hours, see `thinning.js`. */
const KEPT = 40_000;

/** A recording with more events than this is played like a live cluster; shorter ones are slowed down as needed. */
const LONG = 2000;

/** A recorded history, played from the beginning. */
export class RecordedSession {
  player = new Player(false);

  /** @param {string} text  A trace. */
  constructor(text) {
    const { header, events } = readTrace(text);
    this.history = new History(header, events.length > LONG ? LIVE : RECORDED);
    for (const event of events) this.history.add(event);
    // A recording stops where its header says, or else at its first caption.
    const caption =
      this.history.moments[header.opens_at ?? -1] ?? this.history.marks.marks.find((mark) => mark.kind === "tell");
    this.player.at = caption?.at ?? this.history.begins;
    this.player.playing = !caption;
  }

  /** @param {number} seconds */
  pass(seconds) {
    this.player.pass(seconds, this.history, Infinity);
  }
}

/** The history of a running cluster. */
export class LiveSession {
  player = new Player(true);
  history = new History(
    { trace: "tf-raft", version: 1, source: "live", title: "", servers: [], started_at: null },
    LIVE,
    KEPT,
  );

  /** @param {{present: number}} clock */
  constructor(clock) {
    this.clock = clock;
  }

  /** @param {Header} header */
  begin(header) {
    this.history = new History(header, LIVE, KEPT);
  }

  /** @param {number} seconds */
  pass(seconds) {
    const { player, history, clock } = this;
    player.pass(seconds, history, clock.present);
    // Playing from the past on eventually reaches the present.
    const present = clock.present + history.heldS - DELAY_S;
    if (player.playing && player.at >= Math.min(history.ends, present)) player.live = true;
  }
}
