/** The playback buttons: play, pause, step, speed, and return to the present.
 *
 * @import {Child} from "./dom.js"
 * @import {Scene} from "./scene.js"
 */

import { nextRate } from "../model/player.js";
import { addressOf, ask } from "../server/api.js";
import { formatNumber } from "../text/format.js";
import { change, draw, make, singleClick, write } from "./dom.js";

const FIXED = "The past can be played slower. To slow down the present, run `tf-raft start memory` in a terminal.";

/** The buttons next to the timeline. */
export class PlaybackView {
  /** @type {Scene | null} */
  #scene = null;

  /**
   * @param {HTMLElement} place
   * @param {import("./action_runner.js").ActionRunner} runner
   * @param {{save: () => void, goLive: () => void}} app  Actions of the app.
   */
  constructor(place, runner, { save, goLive }) {
    this.runner = runner;
    const button = (
      /** @type {string} */ label,
      /** @type {string} */ keys,
      /** @type {Child} */ sign,
      /** @type {() => void} */ act,
    ) =>
      make(
        "button",
        { type: "button", "aria-label": label, title: `${label} (${keys})`, "aria-keyshortcuts": keys, click: act },
        sign,
      );
    this.back = button("Previous event", "←", icon("back"), () => this.step(-1));
    this.play = button("Pause", "Space", icon("pause"), () => this.toggle());
    this.on = button("Next event", "→", icon("on"), () => this.step(1));
    this.slower = button("Slower", "[", "−", () => this.#shift(-1));
    this.rate = make("output", { "aria-label": "Speed" });
    this.faster = button("Faster", "]", "+", () => this.#shift(1));
    this.live = make(
      "button",
      { type: "button", class: "live", title: "Follow the present (L)", "aria-keyshortcuts": "L", click: goLive },
      "LIVE",
    );
    this.save = make(
      "button",
      { type: "button", class: "save", title: "Save what the page has as a trace file", click: save },
      "save trace",
    );
    this.fork = make(
      "button",
      {
        type: "button",
        class: "fork",
        "aria-label": "Fork here",
        title: "Continue from here in another cluster",
        click: singleClick(() => this.#fork()),
      },
      icon("fork"),
      make("span", {}, "fork here"),
    );
    place.prepend(
      make("div", { class: "buttons", role: "group", "aria-label": "Playback" }, this.back, this.play, this.on),
      make(
        "div",
        { class: "buttons speed", role: "group", "aria-label": "Speed" },
        this.slower,
        this.rate,
        this.faster,
      ),
    );
    place.append(make("div", { class: "buttons" }, this.live, this.fork, this.save));
  }

  /** Change the speed of playback, or in the present the speed of the cluster. @param {-1 | 1} direction */
  #shift(direction) {
    if (!this.#scene) return;
    const { player, status } = this.#scene;
    if (!player.live) player.rate = nextRate(player.rate, direction);
    else if (status) {
      const rate = nextRate(status.pace, direction, 1);
      const text = `Time runs at ${formatNumber(rate)} of its speed for all nodes.`;
      void this.runner.run(["POST", "v1/time:pace", { rate }], "Slow motion", text);
    }
  }

  /** Start a new cluster from the displayed moment, and open its page. */
  async #fork() {
    if (!this.#scene) return;
    const { player, t } = this.#scene;
    try {
      const { path } = await ask("POST", "v1/forks", player.live ? {} : { at: Math.max(t, 0) });
      open(addressOf(path), "_self");
    } catch (error) {
      this.runner.showDialog("The fork failed", error instanceof Error ? error.message : String(error));
    }
  }

  /** Pause or continue. At the end of a recording, start again. */
  toggle() {
    if (!this.#scene) return;
    const { player, history } = this.#scene;
    if (player.live) player.seek(player.at, history);
    else if (!player.playing && player.at >= history.ends) player.seek(history.begins, history);
    player.playing = !player.playing;
  }

  /** @param {-1 | 1} direction */
  step(direction) {
    if (this.#scene) this.#scene.player.step(direction, this.#scene.history);
  }

  /** @param {Scene} scene */
  show(scene) {
    this.#scene = scene;
    const { player, hasServer, status } = scene;
    const isPlaying = player.playing;
    change(this.play, "aria-label", isPlaying ? "Pause" : "Play");
    changeIcon(this.play, isPlaying ? "pause" : "play");
    const rate = player.live ? (status?.pace ?? 1) : player.rate;
    const isFixed = player.live && !status?.has_slow_motion;
    write(this.rate, `${formatNumber(rate)}×`);
    change(this.slower, "title", isFixed ? FIXED : "Slower ([)");
    change(this.faster, "title", isFixed ? FIXED : "Faster (])");
    change(this.slower, "disabled", isFixed || nextRate(rate, -1) === rate);
    change(this.faster, "disabled", isFixed || nextRate(rate, 1, player.live ? 1 : Infinity) === rate);
    change(this.live, "hidden", !hasServer);
    change(this.fork, "hidden", !status?.can_fork);
    change(this.live, "aria-pressed", player.live ? "true" : "false");
  }
}

/** @type {Record<string, string>} SVG paths, because not every font has these symbols. */
const PATHS = {
  play: "M5 3l9 5-9 5z",
  pause: "M4 3h3v10H4zM9 3h3v10H9z",
  back: "M3 3h2v10H3zM13 3v10L6 8z",
  fork: "M3 2h2v4l3 3 3-3V2h2v5l-4 4v4H7v-4L3 7z",
  on: "M11 3h2v10h-2zM3 3v10l7-5z",
};

/** An icon for a button. @param {keyof typeof PATHS} name */
function icon(name) {
  return draw(
    "svg",
    { viewBox: "0 0 16 16", width: 14, height: 14, "aria-hidden": "true", class: "icon" },
    draw("path", { d: PATHS[name] }),
  );
}

/** Replace the icon of a button. @param {Element} button @param {keyof typeof PATHS} name */
function changeIcon(button, name) {
  const path = button.querySelector("path");
  if (path && path.getAttribute("d") !== PATHS[name]) path.setAttribute("d", PATHS[name]);
}
