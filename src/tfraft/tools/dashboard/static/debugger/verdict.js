/** The lines of a verdict. Advice begins with what fits best, so the rest of a long list is folded. */

import { make } from "../view/dom.js";

const SHOWN_ADVICE = 4;

/** @param {string[]} lines */
export function verdictRows(lines) {
  const rows = lines.map(rowOf);
  const advice = lines.findIndex((line) => line.startsWith("Look at:"));
  if (advice < 0) return rows;
  let end = advice + 1;
  while (lines[end]?.startsWith(" ")) end += 1;
  const folded = rows.slice(advice + SHOWN_ADVICE, end);
  if (folded.length < 2) return rows;
  const more = make("details", {}, make("summary", {}, `${folded.length} more things to look at`), ...folded);
  return [...rows.slice(0, advice + SHOWN_ADVICE), more, ...rows.slice(end)];
}

/** @param {string} line */
function rowOf(line) {
  const [, label, text] = /^([\w ]{1,10}:)?\s*(.*)$/s.exec(line) ?? [];
  const isLabelled = Boolean(label) || line.startsWith(" ");
  return make("p", { "data-labelled": isLabelled }, make("b", {}, label && `${label} `), text);
}
