/** The table of round-trip times, with a row for each leader and a column for each follower.
 *
 * @import {Status} from "../server/status.js"
 */

import { RoundTrips } from "../model/statistics.js";
import { formatDuration } from "../text/format.js";
import { make } from "./dom.js";

const LEGEND =
  "The time from a message of a leader (row) to the reply of a follower (column), including its disk: the median of " +
  "the last minute as leader. Followers do not contact each other, so a row is empty until its node is the leader.";

/** Updated with each status. */
export class RoundTripView {
  #trips = new RoundTrips();
  #head = make("tr", {});
  #rows = make("tbody", {});

  constructor() {
    const table = make("table", { "aria-label": "Round trips" }, make("thead", {}, this.#head), this.#rows);
    this.element = make(
      "section",
      { class: "card trips", "aria-label": "Round trips" },
      make("h2", {}, "Round trips"),
      make("div", { class: "wide", tabindex: 0 }, table),
      make("p", { class: "hint" }, LEGEND),
    );
  }

  /** @param {Status} status */
  take(status) {
    this.#trips.take(status);
    const ids = status.nodes.map(({ id }) => id);
    this.#head.replaceChildren(make("td", {}), ...ids.map((id) => make("th", { scope: "col" }, id)));
    this.#rows.replaceChildren(
      ...ids.map((from) =>
        make("tr", {}, make("th", { scope: "row" }, from), ...ids.map((to) => this.#cell(from, to))),
      ),
    );
  }

  /** @param {string} from @param {string} to */
  #cell(from, to) {
    if (from === to) return make("td", {}, "–");
    const seconds = this.#trips.between(from, to);
    return seconds === null ? make("td", { class: "unknown" }, "unknown") : make("td", {}, formatDuration(seconds));
  }
}
