/** The switch for shortcuts of one character, which speech input triggers by accident (WCAG 2.1.4). */

import { make } from "./dom.js";

const STORAGE_KEY = "tfraft-character-keys";
const checkbox = make("input", { type: "checkbox", checked: true });
try {
  checkbox.checked = localStorage.getItem(STORAGE_KEY) !== "false";
  checkbox.addEventListener("change", () => localStorage.setItem(STORAGE_KEY, String(checkbox.checked)));
} catch {
  // The storage is forbidden, so the choice lasts until the page is loaded again.
}

export const characterKeysSwitch = make("label", {}, checkbox, " One-character shortcuts");

/** Whether this key is a character, including the space, and the user has switched those off. @param {KeyboardEvent} event */
export function isSwitchedOff(event) {
  return event.key.length === 1 && !checkbox.checked;
}
