/** The timeline: terms of leaders, marks for events, and a slider.
 *
 * @import {Mark, MarkKind, LeaderTerm} from "../model/timeline_marks.js"
 * @import {Scene} from "./scene.js"
 */

import { FREQUENT } from "../model/timeline_marks.js";
import { formatTime, hueOf } from "../text/format.js";
import { arrange, change, make, write } from "./dom.js";

/** @type {Record<MarkKind, string>} */
const SIGNS = {
  election: "⚑",
  crash: "✕",
  return: "↑",
  cut: "✂",
  heal: "○",
  write: "",
  commit: "",
  members: "±",
  tell: "",
  violation: "✗",
};
/** Maximum number of writes and commits drawn; other marks are always drawn. */
const FREQUENT_DRAWN = 400;

/** A slider for the whole history, with coloured bands for the terms. */
export class TimelineView {
  #bands = make("div", { class: "bands" });
  #marks = make("div", { class: "marks" });
  #handle = make("input", { type: "range", min: 0, max: 1, step: "any", "aria-label": "Position in the history" });
  #shown = "";
  /** @type {Scene | null} */
  #scene = null;

  /** @param {HTMLElement} place */
  constructor(place) {
    place.append(make("div", { class: "timeline" }, this.#bands, this.#marks, this.#handle));
    this.#handle.addEventListener("input", () => {
      if (!this.#scene) return;
      const { history, player } = this.#scene;
      player.playing = false;
      player.seek(history.begins + Number(this.#handle.value) * spanOf(this.#scene), history);
    });
  }

  /** @param {Scene} scene */
  show(scene) {
    this.#scene = scene;
    const { history, player, t } = scene;
    const span = spanOf(scene);
    const part = (/** @type {number} */ at) => Math.min(Math.max((at - history.begins) / span, 0), 1);
    this.#handle.value = String(part(player.at));
    change(this.#handle, "aria-valuetext", formatTime(t, history.header.started_at));
    // The bands of a live history move constantly; updating them ten times per second is enough.
    const { marks, leaderTerms } = history.marks;
    const looks = `${history.begins} ${Math.round(span * 10)} ${marks.length} ${leaderTerms.length}`;
    if (looks === this.#shown) return;
    this.#shown = looks;
    arrange(
      this.#bands,
      leaderTerms,
      (leaderTerm) => leaderTerm,
      bandOf,
      (band, leaderTerm) => {
        const next = leaderTerms[leaderTerms.indexOf(leaderTerm) + 1];
        const [from, to] = [part(leaderTerm.at), next ? part(next.at) : 1];
        place(band, from, to - from);
        write(band, leaderTerm.leader && (to - from) * this.#bands.clientWidth > 34 ? `t${leaderTerm.term}` : "");
      },
    );
    arrange(
      this.#marks,
      marks.filter(({ kind }, row) => !FREQUENT.has(kind) || row >= marks.length - FREQUENT_DRAWN),
      (mark) => mark,
      markOf,
      (element, mark) => {
        place(element, part(mark.at));
        // Centred on its time, but shifted at both ends of the timeline, where it would be cut off.
        element.style.transform = `translateX(${(-100 * part(mark.at)).toFixed(0)}%)`;
      },
    );
  }
}

/** The length of the timeline in seconds, never 0. @param {Scene} scene */
function spanOf({ history, player }) {
  return Math.max((player.live ? Math.max(player.at, history.begins) : history.ends) - history.begins, 0.001);
}

/** @param {HTMLElement} element @param {number} from @param {number} [width] */
function place(element, from, width) {
  element.style.left = `${(from * 100).toFixed(2)}%`;
  if (width !== undefined) element.style.width = `${(width * 100).toFixed(2)}%`;
}

/** @param {LeaderTerm} leaderTerm */
function bandOf(leaderTerm) {
  return make("span", {
    "data-hue": leaderTerm.leader ? hueOf(leaderTerm.term) : 0,
    title: leaderTerm.leader ? `${leaderTerm.leader} led term ${leaderTerm.term}` : "no leader",
  });
}

/** @param {Mark} mark */
function markOf(mark) {
  return make("span", { class: `mark ${mark.kind}`, title: mark.text }, SIGNS[mark.kind]);
}
