/** A small chart with lines for the last minutes, and the latest values as text. */

import { arrange, change, draw, make, write } from "./dom.js";

const [WIDTH, HEIGHT] = [300, 72];
/** Number of values kept: one per second for five minutes. */
const KEPT = 300;
const LEAST_SPAN_S = 60;

/**
 * @typedef {Record<string, number | null>} Values  By the name of the line.
 * @typedef {{title: string, shown: (value: number) => string}} ChartOptions
 */

/** Collects a value for each line at every call, and draws the lines. */
export class Chart {
  /** @type {{at: number, values: Values}[]} */
  #samples = [];
  #lines = draw("svg", { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", role: "img" });
  #legend = make("figcaption", {});
  #top = make("span", { class: "top-value" });

  /** @param {ChartOptions} about */
  constructor(about) {
    this.about = about;
    this.element = make(
      "figure",
      { class: "chart card" },
      make("h2", {}, about.title),
      make("div", { class: "plot" }, this.#lines, this.#top),
      this.#legend,
    );
  }

  /** Whether there are no values yet. */
  get isEmpty() {
    return !this.#samples.some(({ values }) => Object.values(values).some((value) => value !== null));
  }

  /** @param {number} at  In seconds. @param {Values} values */
  take(at, values) {
    this.#samples = [...this.#samples.slice(1 - KEPT), { at, values }];
    this.#draw(Object.keys(values));
  }

  /** @param {string[]} names */
  #draw(names) {
    const known = this.#samples
      .flatMap(({ values }) => names.map((name) => values[name] ?? null))
      .filter((value) => value !== null);
    const top = niceTop(Math.max(0, ...known));
    const latest = this.#samples[this.#samples.length - 1];
    const span = Math.max(latest.at - this.#samples[0].at, LEAST_SPAN_S);
    write(this.#top, known.length ? this.about.shown(top) : "");
    change(this.#lines, "aria-label", `${this.about.title} over the last minutes, up to ${this.about.shown(top)}`);
    arrange(
      this.#lines,
      names,
      (name) => name,
      (name) => draw("path", { "data-line": (names.indexOf(name) % 8) + 1 }),
      (path, name) =>
        change(
          path,
          "d",
          pathOf(
            this.#samples.map(({ at, values }) => ({ back: (latest.at - at) / span, value: values[name] ?? null })),
            top,
          ),
        ),
    );
    arrange(
      this.#legend,
      names,
      (name) => name,
      (name) => make("span", { "data-line": (names.indexOf(name) % 8) + 1 }),
      (span, name) => {
        const value = latest.values[name];
        write(span, `${name} ${value === null ? "–" : this.about.shown(value)}`.trim());
      },
    );
  }
}

/**
 * An SVG path through the values, interrupted where one is missing. `back` is 0 at the right edge and 1 at the left.
 *
 * @param {{back: number, value: number | null}[]} points
 * @param {number} top
 */
export function pathOf(points, top) {
  let isBroken = true;
  return points
    .map(({ back, value }) => {
      if (value === null) {
        isBroken = true;
        return "";
      }
      const [x, y] = [WIDTH * (1 - back), HEIGHT - 2 - (value / top) * (HEIGHT - 6)];
      const command = isBroken ? "M" : "L";
      isBroken = false;
      return `${command}${x.toFixed(1)} ${y.toFixed(1)}`;
    })
    .join("");
}

/** The smallest of 1, 2, 5, 10, 20 … that is not below `value`. @param {number} value */
export function niceTop(value) {
  if (value <= 0) return 1;
  const power = 10 ** Math.floor(Math.log10(value));
  return ([1, 2, 5].find((step) => step * power >= value) ?? 10) * power;
}
