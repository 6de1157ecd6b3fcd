/** "Why?" links, which open the idea of a section of the dissertation. */

import { SECTIONS } from "../text/dissertation.js";
import { make } from "./dom.js";

/**
 * An element that expands to the sections named in `text`; null if there are none.
 *
 * @param {string | undefined} text
 */
export function why(text) {
  const sections = sectionsIn(text ?? "");
  if (!sections.length) return null;
  const paper = [...new Set(sections.map(({ paper }) => paper).filter(Boolean))].join(", ");
  const cited = `${text}${paper && ` (paper ${paper})`}`;
  return make(
    "details",
    { class: "why" },
    make("summary", { title: `Ongaro's dissertation, ${cited}` }, "why? ", make("span", {}, cited)),
    ...sections.map(({ number, title, idea }) => make("p", {}, make("b", {}, `§${number} ${title}. `), idea)),
  );
}

/**
 * The sections mentioned in a text such as "§3.6.2 / §6.4".
 *
 * @param {string} text
 * @returns {{number: string, paper: string, title: string, idea: string}[]}
 */
export function sectionsIn(text) {
  const numbers = text.match(/\d+(\.\d+)+/g) ?? [];
  return numbers.map(
    (number) =>
      SECTIONS.find((one) => one.number === number) ?? {
        number,
        paper: "",
        title: "a section of the dissertation",
        idea: "",
      },
  );
}
