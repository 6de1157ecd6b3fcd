/** Computes runs of the simulator for the page: `bugs/NAME.jsonl` and `seeds/NUMBER.jsonl`, see `runs.py`.
 *
 * They have a Python of their own, because the cluster would stand still for seconds.
 */

import { linkIn } from "../server/run_links.js";
import { newWorker } from "./connection.js";
import { Progress } from "./progress.js";

const RUN = /^(?:bugs|seeds)\/.*\.jsonl/;
const load = window.fetch.bind(window);
/** A link to a run; the cluster then starts afterwards, so that the run is there sooner. */
export const isLinked = ["bug", "seed"].includes(linkIn(location.hash)?.kind ?? "");

/** @type {Worker | null} */
let worker = null;
/** The progress of the run that is being computed. @type {Progress | null} */
let current = null;
/** @type {() => void} */
let endFirst = () => {};
/** Resolved after the first run. */
export const first = /** @type {Promise<void>} */ (new Promise((done) => (endFirst = done)));

/** Whether this file is a run of the simulator. @param {string} path */
export const isRun = (path) => RUN.test(path);

/** The trace of a run as a response. It has status 404 if there is no such run, and 500 if Python failed. @param {string} path */
export async function runOf(path) {
  try {
    const bug = (await bugs())[/^bugs\/(.*)\.jsonl$/.exec(path)?.[1] ?? ""];
    if (bug?.address) return await leaveFor(bug.address);
    return await (bug?.isRecorded ? load(new URL(`../${path}`, import.meta.url)) : compute(path));
  } finally {
    endFirst();
  }
}

/** A bug with a scene is played on the page of the puzzles. @param {string} address @returns {Promise<never>} */
function leaveFor(address) {
  location.replace(new URL(`../${address}`, import.meta.url));
  return new Promise(() => {});
}

/** @typedef {Record<string, {title: string, html: string, isRecorded: boolean, address?: string} | undefined>} Bugs */
/** @type {Promise<Bugs> | null} */
let described = null;
/** The bugs of the museum by name, from `website/museum/build.py`; none without a gallery. @returns {Promise<Bugs>} */
export const bugs = () =>
  (described ??= load(new URL("../bugs/index.json", import.meta.url)).then((file) => (file.ok ? file.json() : {})));

/** @param {string} path */
async function compute(path) {
  if (current) {
    // Another run was requested, so this one is not needed any more.
    current.end();
    worker?.terminate();
    worker = null;
  }
  const progress = (current = new Progress("The simulator is computing this run."));
  if (!worker) {
    worker = newWorker();
    worker.addEventListener("message", ({ data }) => {
      if (data.ended) worker = null;
    });
  }
  const response = await answerOf(worker, path, progress);
  progress.end();
  current = null;
  return response;
}

/** @param {Worker} worker @param {string} path @param {Progress} progress @returns {Promise<Response>} */
function answerOf(worker, path, progress) {
  return new Promise((done) => {
    const take = (/** @type {MessageEvent} */ { data }) => {
      progress.showLoading(data);
      if (data.computed) progress.show(`${Math.round(100 * data.computed)} % done.`, data.computed);
      const { trace, refused } = data;
      const failed = data.failed ?? data.ended;
      const text = trace ?? refused ?? failed;
      if (text === undefined) return;
      worker.removeEventListener("message", take);
      const [status, type] = trace === undefined ? [failed ? 500 : 404, "text/plain"] : [200, "application/jsonl"];
      done(new Response(text, { status, headers: { "Content-Type": type } }));
    };
    worker.addEventListener("message", take);
    worker.addEventListener("error", (event) => take(new MessageEvent("", { data: { failed: event.message } })));
    worker.postMessage({ run: path });
  });
}
