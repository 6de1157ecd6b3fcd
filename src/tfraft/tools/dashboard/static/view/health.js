/** The header: the health of the cluster in one sentence, and a banner if the data are outdated.
 *
 * @import {Scene} from "./scene.js"
 *
 * @typedef {object} Connection  How the page stands with its server.
 * @property {number | null} age  Seconds since the last response; null without a server.
 * @property {number | null} rate  Commands per second.
 * @property {boolean} isDisconnected  Whether the events are missing, even if the status arrives.
 * @property {boolean} hasEvents  Whether they are coming. Some roles never get them.
 * @property {boolean} hasEnded  Whether the server says that this fork no longer exists.
 */

import { leaderOf } from "../model/world.js";
import { formatCount, formatDuration, hueOf } from "../text/format.js";
import { healthOf, silenceOf } from "../text/health.js";
import { byId, change, make, write } from "./dom.js";
import { layoutOf } from "./scene.js";

/** Data older than this are marked as outdated. */
const OLD_AFTER_S = 3.5;
const DISCONNECTED = "The page is disconnected, so the picture may be outdated. It keeps trying to reconnect.";
const ENDED = "This fork has ended. The page only shows what it has recorded until then.";
const PAST_OF_SILENT = "The server does not answer. This is the past that the page has recorded.";
const RECORDING = "This is a recorded trace. LIVE returns to the cluster of this page.";

/** Health, leader, term and commits per second. */
export class HealthView {
  #place = byId("health");
  #banner = byId("banner");
  #dot = make("span", { class: "dot" });
  #sentence = make("span", { class: "words" });
  #leader = make("span", { class: "leader" });
  #rate = make("span", { class: "rate" });

  constructor() {
    this.#place.append(this.#dot, this.#sentence, this.#leader, this.#rate);
  }

  /** @param {Scene} scene @param {Connection} connection @param {boolean} isRecorded */
  show(scene, { age, rate, isDisconnected, hasEnded }, isRecorded) {
    const leader = leaderOf(scene.world);
    const status = scene.present ? scene.status : null;
    const { well, sentence } = healthOf(status, layoutOf(scene), leader?.id ?? null, scene.world.violation);
    const isSilent = age !== null && age > OLD_AFTER_S;
    const isOld = (isSilent || isDisconnected || hasEnded) && scene.player.live;
    change(document.body, "data-old", isOld);
    change(this.#dot, "data-healthy", well && !isOld);
    write(this.#sentence, isOld ? "unknown" : sentence);
    write(this.#leader, leader ? `★ ${leader.id} · term ${leader.term}` : "no leader");
    change(this.#leader, "data-hue", leader ? hueOf(leader.term) : 0);
    write(this.#rate, rate === null || !scene.present ? "" : `${formatCount(Math.round(rate))} commands/s`);
    // A story says in its captions what it is.
    if (isRecorded)
      this.#showBanner("past", scene.hasServer && scene.history.header.source === "live" ? RECORDING : "");
    else if (hasEnded) this.#showBanner("gone", ENDED);
    else if (isSilent && !scene.player.live) this.#showBanner("gone", PAST_OF_SILENT);
    else if (isSilent) this.#showBanner("gone", silenceOf(formatDuration(Math.floor(age)), scene.status));
    else if (isDisconnected) this.showDisconnected();
    else this.#showBanner("past", noticeOfPast(scene));
  }

  showDisconnected() {
    this.#showBanner("gone", DISCONNECTED);
  }

  /** @param {"gone" | "past"} kind @param {string} text  Empty to hide the banner. */
  #showBanner(kind, text) {
    change(this.#banner, "hidden", !text);
    change(this.#banner, "data-kind", kind);
    write(this.#banner, text);
  }
}

/** Empty unless the page shows the past of a running cluster. @param {Scene} scene */
function noticeOfPast({ player, status }) {
  if (player.live || !status) return "";
  const fork = status.can_fork ? " “fork here” continues from this moment in another cluster." : "";
  return `This is the past of a running cluster, which cannot be changed. LIVE returns to the present.${fork}`;
}
