/** Keeps the step of a lesson in the address, as in `#lesson=3&step=4`, so that a reload or Back returns to it. */

import { contentOf } from "../../server/api.js";
import { isClusterChosen } from "../tab.js";

const STEP = "&step=";
const FIRST_VIEW = isClusterChosen ? "#cluster" : contentOf("tfraft-opens-on");

/** What the address asks for, such as `#lesson=3`. */
export const hashWithoutStep = () => location.hash.split(STEP)[0] || FIRST_VIEW;

/** The index of the step in the address; 0 if the lesson has no such step. @param {number} count  The number of its steps. */
export function stepInAddress(count) {
  const step = Number(location.hash.split(STEP)[1]);
  return Number.isInteger(step) && step >= 1 && step <= count ? step - 1 : 0;
}

/** Change the address, without adding to the history of the browser. @param {number} index */
export function putStepInAddress(index) {
  if (index === 0 && !location.hash) return;
  const hash = index === 0 ? hashWithoutStep() : `${hashWithoutStep()}${STEP}${index + 1}`;
  // The start page of the site has a <base>, to which a hash alone would refer.
  history.replaceState(null, "", new URL(hash, location.href));
}
