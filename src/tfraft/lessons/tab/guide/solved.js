/** Remembers in the browser which exercises the reader has solved. Without storage, the lessons still work. */

const keyOf = (/** @type {number} */ lesson) => `tfraft-lesson-${lesson}`;

/** @param {number} lesson */
export function markSolved(lesson) {
  try {
    localStorage.setItem(keyOf(lesson), "solved");
  } catch {
    // The storage is full or forbidden.
  }
}

/** @param {number} lesson */
export function isSolved(lesson) {
  try {
    return localStorage.getItem(keyOf(lesson)) !== null;
  } catch {
    return false;
  }
}
