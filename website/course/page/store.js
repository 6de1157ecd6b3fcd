/** What this browser remembers of the course: the code, the hints shown so far, the milestone, and the finished steps. */

const KEY = "tf-raft learn";

/** @typedef {{code?: string, hints?: number, milestone?: string, finished?: boolean}} Known */

/** @returns {Record<string, Known>} */
function read() {
  try {
    const known = JSON.parse(localStorage.getItem(KEY) ?? "{}");
    return typeof known === "object" && known !== null ? known : {};
  } catch {
    return {};
  }
}

/** What is remembered of a step. @param {string} step @returns {Known} */
export function recall(step) {
  return read()[step] ?? {};
}

/**
 * Remember something of a step. Returns false if the browser does not allow it.
 *
 * @param {string} step
 * @param {Known} news
 */
export function remember(step, news) {
  const known = read();
  known[step] = { ...known[step], ...news };
  try {
    localStorage.setItem(KEY, JSON.stringify(known));
    return true;
  } catch {
    return false;
  }
}
