/** The switch for shortcuts of one character, which speech input triggers by accident (WCAG 2.1.4). */

import { make } from "./dom.js";

const STORAGE_KEY = "tfraft-character-keys";
const checkbox = make("input", { type: "checkbox", checked: true });

function load() {
  try {
    checkbox.checked = localStorage.getItem(STORAGE_KEY) !== "false";
  } catch {
    // The storage is forbidden.
  }
}

function save() {
  try {
    localStorage.setItem(STORAGE_KEY, String(checkbox.checked));
  } catch {
    // The storage is full or forbidden, so the choice lasts until the user leaves the page.
  }
}

load();
checkbox.addEventListener("change", save);
addEventListener("storage", ({ key }) => key === STORAGE_KEY && load());
// A page in the back/forward cache misses the events of the storage.
addEventListener("pageshow", ({ persisted }) => persisted && load());

export const characterKeysSwitch = make("label", {}, checkbox, " One-character shortcuts");

/** Whether this key is a character, including the space, and the user has switched those off. @param {KeyboardEvent} event */
export function isSwitchedOff(event) {
  return event.key.length === 1 && !checkbox.checked;
}
