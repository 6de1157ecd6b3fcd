/** Remembers in the browser each game that was started, and each puzzle that was won. */

/** All sites of an origin share the storage, so a key has the path of this site. */
const PREFIX = `tfraft-puzzle ${new URL(".", import.meta.url).pathname}`;
/** In place of a storage that is full or forbidden. @type {Map<string, string>} */
const savedHere = new Map();

/** @param {string} key */
function read(key) {
  try {
    return savedHere.get(key) ?? localStorage.getItem(PREFIX + key);
  } catch {
    return null;
  }
}

/** @param {string} key @param {string} value */
function store(key, value) {
  try {
    localStorage.setItem(PREFIX + key, value);
    savedHere.delete(key);
  } catch {
    savedHere.set(key, value);
  }
}

/** The text of a game, or null. @param {string} game  Its address without a scene, such as `bug=…`. */
export const savedScene = (game) => read(`scene ${game}`);
/** @param {string} game @param {string} scene */
export const saveScene = (game, scene) => store(`scene ${game}`, scene);
/** @param {string} game */
export const isWon = (game) => Boolean(read(`won ${game}`));
/** @param {string} game */
export const markWon = (game) => store(`won ${game}`, "yes");
