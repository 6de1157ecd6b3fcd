/** Formats times, sizes and numbers, and selects the colour of a term. */

/**
 * Format a time: as the time of day if the trace has it, otherwise as minutes and seconds since its start.
 *
 * @param {number} t
 * @param {number | null} startedAt
 */
export function formatTime(t, startedAt) {
  if (startedAt === null || startedAt === undefined) {
    const minutes = Math.floor(t / 60);
    return `${minutes}:${(t - minutes * 60).toFixed(3).padStart(6, "0")}`;
  }
  const date = new Date((startedAt + t) * 1000);
  return `${date.toTimeString().slice(0, 8)}.${String(date.getMilliseconds()).padStart(3, "0")}`;
}

/** Format a duration with a suitable unit. @param {number} seconds */
export function formatDuration(seconds) {
  if (seconds < 0.001) return `${Math.round(seconds * 1e6)} µs`;
  if (seconds < 1) return `${short(seconds * 1000)} ms`;
  return seconds < 90 ? `${short(seconds)} s` : `${Math.round(seconds / 60)} min`;
}

/** One decimal place below 10, none above. @param {number} value */
function short(value) {
  return value < 10 ? String(Math.round(value * 10) / 10) : String(Math.round(value));
}

/** Format a size in bytes. @param {number} bytes */
export function formatBytes(bytes) {
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), 4);
  const value = bytes / 1024 ** power;
  return `${power && value < 10 ? value.toFixed(1) : Math.round(value)} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

/** Format a number. @param {number} value */
export function formatCount(value) {
  return value >= 10
    ? Math.round(value).toLocaleString("en").replaceAll(",", " ")
    : String(Math.round(value * 10) / 10);
}

const HUES = 8;

/**
 * The colour of a term for `data-hue`: 1 to 8, repeating; 0 before the first term. The number of the term is always
 * displayed next to the colour.
 *
 * @param {number} term
 */
export function hueOf(term) {
  return term > 0 ? ((term - 1) % HUES) + 1 : 0;
}

/** A number without rounding errors: 0.049999999999999996 becomes 0.05. @param {number} value */
export function formatNumber(value) {
  return String(Math.round(value * 1000) / 1000);
}

/** Compares names with numbers: n2 comes before n10. */
export const byName = new Intl.Collator("en", { numeric: true }).compare;
