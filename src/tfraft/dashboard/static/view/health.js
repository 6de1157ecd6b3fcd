/** The header: the health of the cluster in one sentence, and a banner if the data are outdated.
 *
 * @import {Scene} from "./scene.js"
 */

import { leaderOf } from "../model/world.js";
import { formatCount, formatDuration, hueOf } from "../text/format.js";
import { healthOf, silenceOf } from "../text/health.js";
import { byId, change, make, write } from "./dom.js";
import { quorumStateOf } from "./scene.js";

/** Data older than this are marked as outdated. */
const OLD_AFTER_S = 3.5;
const DISCONNECTED = "The page is disconnected, so the picture may be outdated. It keeps trying to reconnect.";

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

  /**
   * @param {Scene} scene
   * @param {number | null} age  Seconds since the last response; null for a recorded history.
   * @param {number | null} rate
   * @param {boolean} isDisconnected  Whether the events are missing, even if the status arrives.
   */
  show(scene, age, rate, isDisconnected) {
    const leader = leaderOf(scene.world);
    const status = scene.present ? scene.status : null;
    const { well, sentence } = healthOf(status, quorumStateOf(scene), leader?.id ?? null, scene.world.violation);
    const isSilent = age !== null && age > OLD_AFTER_S;
    const isOld = (isSilent || isDisconnected) && scene.player.live;
    change(document.body, "data-old", isOld);
    change(this.#dot, "data-healthy", well && !isOld);
    write(this.#sentence, isOld ? "unknown" : sentence);
    write(this.#leader, leader ? `★ ${leader.id} · term ${leader.term}` : "no leader");
    change(this.#leader, "data-hue", leader ? hueOf(leader.term) : 0);
    write(this.#rate, rate === null || !scene.present ? "" : `${formatCount(Math.round(rate))} commands/s`);
    if (!isOld) this.#showBanner("past", noticeOfPast(scene));
    else if (isSilent) this.#showBanner("gone", silenceOf(formatDuration(Math.floor(age)), scene.status));
    else this.showDisconnected();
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
function noticeOfPast({ history, hasServer, present, status }) {
  if (history.header.source !== "live" || !hasServer || present) return "";
  const fork = status?.can_fork ? " “fork here” continues from this moment in another cluster." : "";
  return `This is the past of a running cluster, which cannot be changed. LIVE returns to the present.${fork}`;
}
