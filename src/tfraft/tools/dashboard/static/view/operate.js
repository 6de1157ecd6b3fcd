/** The page for operators: a table of nodes, and charts of the last minutes.
 *
 * @import {Status} from "../server/status.js"
 */

import { addressOf } from "../server/api.js";
import { Chart } from "./chart.js";
import { CHARTS } from "./chart_definitions.js";
import { DoctorView } from "./doctor.js";
import { arrange, change, make, write } from "./dom.js";
import { NODE_COLUMNS, nodeRow } from "./node_table.js";
import { RoundTripView } from "./round_trips.js";

/** Updated with each status; charts without values are hidden. */
export class OperateView {
  #sentence = make("p", { class: "health" });
  #rows = make("tbody", {});
  #doctor = new DoctorView();
  #trips = new RoundTripView();
  #charts = CHARTS.map((about) => ({ about, chart: new Chart(about) }));
  /** @type {Status | null} */
  #before = null;
  #beforeAt = 0;

  /** @param {HTMLElement} place @param {() => void} goLive  Closes the trace that is open. */
  constructor(place, goLive) {
    const head = make("tr", {}, ...NODE_COLUMNS.map((name) => make("th", { scope: "col" }, name)));
    this.back = make("button", { type: "button", hidden: true, click: goLive }, "Show the live cluster");
    this.empty = make(
      "p",
      { class: "card" },
      "A recorded trace has no figures. Teach shows what happened. ",
      this.back,
    );
    this.all = make(
      "div",
      { class: "figures", hidden: true },
      make(
        "div",
        { class: "card nodes" },
        this.#sentence,
        make("div", { class: "wide", tabindex: 0 }, make("table", {}, make("thead", {}, head), this.#rows)),
      ),
      this.#doctor.element,
      make("div", { class: "charts" }, ...this.#charts.map(({ chart }) => chart.element)),
      this.#trips.element,
      make(
        "p",
        { class: "hint" },
        "The same as JSON: ",
        make("a", { href: addressOf("v1/status") }, "v1/status"),
        " · for Prometheus: ",
        make("a", { href: addressOf("metrics") }, "metrics"),
      ),
    );
    place.append(this.empty, this.all);
  }

  /** The figures are those of the live cluster, so they are hidden beside a trace. @param {boolean} isRecorded */
  show(isRecorded) {
    const hasCluster = this.#before !== null;
    change(this.empty, "hidden", !isRecorded);
    change(this.back, "hidden", !hasCluster);
    change(this.all, "hidden", isRecorded || !hasCluster);
  }

  /** @param {Status} status */
  take(status) {
    const at = performance.now() / 1000;
    write(this.#sentence, status.sentence);
    change(this.#sentence, "data-healthy", status.healthy);
    arrange(
      this.#rows,
      status.nodes,
      ({ id }) => id,
      () => make("tr", {}),
      (row, node) => nodeRow(row, node, status),
    );
    for (const { about, chart } of this.#charts) {
      const values = about.read(status, this.#before ?? status, at - this.#beforeAt);
      change(chart.element, "hidden", !Object.values(values).some((value) => value !== null) && chart.isEmpty);
      chart.take(at, values);
    }
    this.#trips.take(status);
    void this.#doctor.renew();
    this.#before = status;
    this.#beforeAt = at;
  }
}
