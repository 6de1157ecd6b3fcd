/** Keyboard shortcuts, and trace files by drag and drop. */

import { isSwitchedOff } from "./character_keys.js";
import { byId } from "./dom.js";

/**
 * Set up the shortcuts listed in the help dialog, and file drops.
 *
 * @param {{page: import("./page.js").Page, open: (file: File) => void}} app
 */
export function listenToKeys({ page, open }) {
  const { playback } = page;
  leaveButtonsAfterClicks();
  /** @type {Record<string, () => void>} */
  const keys = {
    " ": () => playback.toggle(),
    ArrowLeft: () => playback.step(-1),
    ArrowRight: () => playback.step(1),
    "[": () => playback.slower.click(),
    "]": () => playback.faster.click(),
    l: () => playback.live.click(),
    "?": () => byId("help-open").click(),
    Escape: () => (page.selection = null),
  };
  document.addEventListener("keydown", (event) => {
    if (page.isLocked || isSwitchedOff(event)) return;
    const target = /** @type {Element} */ (event.target);
    if (event.ctrlKey || event.metaKey || event.altKey || target.closest("textarea, select, dialog")) return;
    if (event.key === " " && target.closest("button, summary, input")) return;
    const act = keys[event.key.length === 1 ? event.key.toLowerCase() : event.key];
    if (!act) return;
    event.preventDefault();
    act();
  });
  document.addEventListener("dragover", (event) => event.preventDefault());
  document.addEventListener("drop", (event) => {
    event.preventDefault();
    const file = event.dataTransfer?.files[0];
    if (file && !page.isLocked) open(file);
  });
}

/**
 * Remove the focus from a button after a click, or when its dialog was closed: otherwise the space bar would press it
 * again. Keyboard users keep the focus.
 */
function leaveButtonsAfterClicks() {
  let isPointer = false;
  const leave = () => {
    const focused = document.activeElement;
    if (isPointer && focused instanceof HTMLElement && focused.closest("button, summary")) focused.blur();
  };
  document.addEventListener("pointerdown", () => (isPointer = true), true);
  document.addEventListener("keydown", () => (isPointer = false), true);
  document.addEventListener("click", leave);
  document.addEventListener("close", leave, true);
}
