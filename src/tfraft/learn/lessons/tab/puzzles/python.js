/** Asks the worker for the board of an address: see `learn/puzzles/board.py`. */

import { newWorker } from "../connection.js";
import { Progress } from "../progress.js";

/** Python bounds its own work. This is the last resort, for a worker that hangs all the same. */
const PATIENCE_MS = 60_000;
/** Its answer is not shown. It makes Python load all that a puzzle needs. */
const FIRST_ADDRESS = "#bug=followers-answer-reads";

/** @type {Promise<Worker> | null} */
let started = null;

/** Start Python, unless it runs. A worker may end at any time, since it has no state. */
export function startPython() {
  started ??= start();
  started.catch(() => (started = null));
  return started;
}

/** @param {string} address @returns {Promise<any>} */
export async function boardOf(address) {
  const worker = await startPython();
  try {
    return await ask(worker, address, PATIENCE_MS);
  } catch (error) {
    worker.terminate();
    started = null;
    throw error;
  }
}

async function start() {
  const progress = new Progress("Raft is starting.");
  const worker = newWorker();
  worker.addEventListener("message", ({ data }) => {
    progress.showLoading(data);
    if (data.ended) started = null;
  });
  await ask(worker, FIRST_ADDRESS).finally(() => progress.end());
  return worker;
}

/** @param {Worker} worker @param {string} address @param {number} [patienceMs] */
function ask(worker, address, patienceMs) {
  const { promise, resolve, reject } = Promise.withResolvers();
  const listening = new AbortController();
  const { signal } = listening;
  const timer = patienceMs && setTimeout(() => reject(new Error("This scene takes too long.")), patienceMs);
  const take = (/** @type {MessageEvent} */ { data }) => {
    if (data.board) resolve(JSON.parse(data.board));
    else if (data.failed ?? data.ended) reject(new Error(data.failed ?? data.ended));
  };
  worker.addEventListener("message", take, { signal });
  worker.addEventListener("error", (event) => reject(new Error(event.message ?? "Python did not load.")), { signal });
  worker.postMessage({ board: address });
  return promise.finally(() => {
    listening.abort();
    clearTimeout(timer);
  });
}
