/** Checks a student's code, and finds the line that never ends if there is one. */

/** @import {Message, Python} from "./python.js" */

/** Maximum time for one run of the small cluster. It needs milliseconds, but the device may be busy. */
const RUN_TIMEOUT_MS = 5000;

/**
 * @typedef {object} Report
 * @property {boolean} passed
 * @property {string[]} [meaning]  What a pass means.
 * @property {string[]} [task]  What to write next. If the reader has not begun it, there is no explanation.
 * @property {boolean} [cannotRun]  Whether the code fails before any scene, as with a syntax error.
 * @property {string | null} [milestone]  The first one that is unfinished.
 * @property {string} [title]  The scene that is explained.
 * @property {number | null} [line]
 * @property {string[]} [explanation]
 * @property {string} [printed]
 * @property {string} [trace]
 */

/**
 * The report on this code, or null if `python` was restarted meanwhile. `onResult` gets the title of each scene, and whether it passed.
 * Throws if Python cannot start.
 *
 * @param {Python} python
 * @param {string} step
 * @param {string} code
 * @param {string} starter  The code with which the step has begun.
 * @param {(title: string, passed: boolean) => void} onResult
 * @param {(text: string) => void} onProgress
 * @returns {Promise<Report | null>}
 */
export async function check(python, step, code, starter, onResult, onProgress) {
  let [run, results] = [0, 0];
  const first = await watched(python, [step, code, 0, starter], RUN_TIMEOUT_MS, ([kind, ...values]) => {
    if (kind === "run") run = values[0];
    else if (kind === "progress") onProgress(values[0]);
    else if (kind === "result") {
      results += 1;
      onResult(values[0], values[1]);
    }
  });
  if (first.report || first.isStopped) return first.report ?? null;
  // The worker did not say where it was. The same run happens again, and now sends each line before it begins.
  let line = 0;
  const second = await watched(python, [step, code, run, starter], RUN_TIMEOUT_MS, ([kind, value, passed]) => {
    if (kind === "line") line = value;
    else if (kind === "progress") onProgress(value);
    else if (kind === "result" && results-- <= 0) onResult(value, passed);
  });
  // If it ends this time, the device was only busy.
  if (second.report || second.isStopped) return second.report ?? null;
  return stopped(first.error, line, code);
}

/** @typedef {{report?: Report, error?: string, isStopped?: boolean}} Outcome */

/**
 * The report of a check, or the error that ended Python, or neither if nothing came for `timeoutMs`.
 *
 * @param {Python} python
 * @param {unknown[]} args
 * @param {number} timeoutMs
 * @param {(message: Message) => void} onMessage
 * @returns {Promise<Outcome>}
 */
async function watched(python, args, timeoutMs, onMessage) {
  let timer = 0;
  let early = "";
  /** @type {Outcome} */
  const outcome = await new Promise((done, fail) => {
    const wait = () => {
      clearTimeout(timer);
      timer = setTimeout(() => done({}), timeoutMs);
    };
    const begun = python.run("check", args, (message) => {
      wait();
      const [kind, text] = message;
      if (kind === "report") done({ report: JSON.parse(text) });
      else if (kind === "early report") early = text;
      else if (kind === "failed") done({ error: text });
      else if (kind === "stopped") done({ isStopped: true });
      else onMessage(message);
    });
    begun.then(wait, fail);
  });
  clearTimeout(timer);
  if (outcome.report || outcome.isStopped) return outcome;
  python.restart();
  // A scene that never ends must not hide the failure of an earlier one.
  return early ? { report: JSON.parse(early) } : outcome;
}

/** The report on code that had to be stopped, or that has ended Python. @returns {Report} */
function stopped(/** @type {string | undefined} */ error, /** @type {number} */ line, /** @type {string} */ code) {
  const how = error
    ? `has ended Python (${error.trim().split("\n").at(-1)})`
    : "was still running when the time was up";
  const explanation = [`Your code: it ${how}.`, "Rule:      A function ends."];
  if (line) explanation.push(`Line ${line}:`.padEnd(11) + code.split("\n")[line - 1].trim());
  return { passed: false, line: line || null, explanation };
}
