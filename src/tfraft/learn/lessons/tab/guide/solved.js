/** Remembers in the browser which exercises the reader has solved. Without storage, it does so while the page lives. */

/** All sites of an origin share the storage, so a key has the path of this site. @param {number} lesson */
const keyOf = (lesson) => `tfraft-lesson ${new URL(".", import.meta.url).pathname}${lesson}`;
/** The key of earlier releases does not say to which site it belongs, so each site reads it. @param {number} lesson */
const oldKeyOf = (lesson) => `tfraft-lesson-${lesson}`;

/** @type {Set<number>} */
const solvedHere = new Set();
/** The latest tick of each lesson. @type {Map<number, Text>} */
const ticks = new Map();

/** @param {number} lesson */
export function markSolved(lesson) {
  solvedHere.add(lesson);
  try {
    localStorage.setItem(keyOf(lesson), "solved");
  } catch {
    // The storage is full or forbidden.
  }
}

/** @param {number} lesson */
function isSolved(lesson) {
  try {
    return solvedHere.has(lesson) || [keyOf(lesson), oldKeyOf(lesson)].some((key) => localStorage.getItem(key));
  } catch {
    return false;
  }
}

/** A text that is empty until the lesson is solved, in this tab or in another. @param {number} lesson */
export function tickOf(lesson) {
  const tick = new Text();
  ticks.set(lesson, tick);
  showTicks();
  return tick;
}

function showTicks() {
  for (const [lesson, tick] of ticks) tick.data = isSolved(lesson) ? " ✓" : "";
}

addEventListener("storage", showTicks);
// A page in the back/forward cache misses the events of the storage.
addEventListener("pageshow", showTicks);
