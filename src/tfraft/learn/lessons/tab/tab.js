/** Gives the dashboard's page a cluster of its own: a worker from `connection.js` answers the requests of the page.
 *
 * Loaded before `app.js`. It replaces `fetch` and `EventSource` for the paths of the API. A fork opens in its own tab, and
 * uses the worker of the tab that opened it. (A Service Worker could do the same, but needs HTTPS.)
 *
 * | to the worker | its replies |
 * |---|---|
 * | {start: nodes, isBasic} | {loaded: bytes}, {state: "python", "cluster" or "ready"}, or {failed: text} |
 * | {id, method, path, headers, body} | {id, part, value}, until the page sends {id, cancel: true} |
 * | {isRunning} | none; time stops or continues |
 * | {id, clock: true} | {id, now: seconds} |
 * | {board: address} | {board: JSON}, for the page of the puzzles |
 * | {run: address} | {computed: share}, then {trace: text}, {refused: text} or {failed: text} |
 *
 * At any time, the worker may send {server, applied, lines} with the data of a server, or {ended: text}.
 */

import { COMPUTES_STORIES, newWorker } from "./connection.js";
import { Progress } from "./progress.js";
import { first, isLinked, isRun, runOf } from "./runs.js";
import { SharedTime } from "./shared_time.js";

/** The folder of the dashboard's files. */
const SITE = new URL("../", import.meta.url).href;
/** The folder of this page: the same one, or the one above for the start page. */
const PAGE = new URL(".", document.baseURI).href;
const API = /^(?:v1\/|openapi\.json$|$)/;
const FORK = /^forks\/[0-9]+\//;
const SIZES = [3, 4, 5, 6, 7, 9, 11, 13, 15];
const KEPT_REPORTS = 500;
/** After this time without a message of its worker, a starting page says so. It keeps waiting. */
const SILENCE_S = 20;
const SILENT = `Its Python has not answered for ${SILENCE_S} seconds. The machine may be busy, or a proxy or a browser extension may hold the answer back.`;

const parameters = new URLSearchParams(location.search);
const fork = FORK.exec(parameters.get("fork") ?? "")?.[0] ?? "";
const nodes = SIZES.find((size) => String(size) === parameters.get("nodes")) ?? 3;
export const isFork = Boolean(fork);
/** Whether the address asks for a certain cluster. */
export const isClusterChosen = isFork || parameters.has("nodes");
const load = window.fetch.bind(window);
const openWindow = window.open.bind(window);

/** @type {Worker | undefined} */
const original = fork ? /** @type {any} */ (window.opener)?.tfraftWorker : undefined;
/** The course brings its own worker. @type {Worker | undefined} */
const given = /** @type {any} */ (window).tfraftWorker;
const worker = original ?? given ?? newWorker();
/** @type {any} */ (window).tfraftWorker = worker;
/** @type {SharedTime} */
const time = original ? window.opener.tfraftTime : new SharedTime(worker);
Object.assign(window, { tfraftTime: time });
if (!given) time.addPage(document); // The worker of the course cannot stop time.
let ready = original ? Promise.resolve() : isLinked ? first.then(started) : started();

/** Start the cluster, and say how far it is. */
function started() {
  const progress = new Progress("A real cluster is starting.", "Until then, you see a recording.");
  progress.mark("cluster");
  const fail = (/** @type {string} */ why) => offerRestart(`The cluster could not start in this browser: ${why}`);
  const reportSilence = () => {
    if (!document.hidden) progress.show(SILENT, 0); // The cluster of a hidden page waits on purpose.
  };
  const watchForSilence = () => setTimeout(reportSilence, 1000 * SILENCE_S);
  let silence = watchForSilence();
  return new Promise((done) => {
    const take = (/** @type {MessageEvent} */ { data }) => {
      clearTimeout(silence);
      silence = watchForSilence();
      progress.showLoading(data);
      if (data.state === "cluster") progress.show("The servers are electing a leader.", 0.9);
      else if (data.state === "ready") {
        clearTimeout(silence);
        worker.removeEventListener("message", take);
        progress.end(...sizeChoice());
        done(undefined);
      }
    };
    worker.addEventListener("message", take);
    worker.addEventListener("error", (event) => fail(event.message || "the worker did not load"));
    // This listener stays, because each lesson starts another cluster.
    worker.addEventListener("message", ({ data }) => {
      if (data.failed) fail(data.failed.trim().split("\n").at(-1));
    });
    worker.postMessage({ start: nodes });
  });
}

worker.addEventListener("message", ({ data }) => {
  if (data.ended && !isFork) offerRestart(data.ended);
});

/** Say that the worker has ended, and disable the page. @param {string} reason */
function offerRestart(reason) {
  if ("ended" in document.body.dataset) return;
  const button = document.createElement("button");
  button.textContent = "Start this page again";
  button.className = "strong";
  button.addEventListener("click", () => location.reload());
  addEventListener("hashchange", () => location.reload());
  const notice = new Progress("");
  notice.mark("ended");
  notice.end(`${reason} `, button);
  document.body.dataset.ended = "";
  document.querySelector("main")?.setAttribute("inert", "");
  button.focus();
}

/** Send a message to the worker, and return its first reply that `isReply`. @param {object} message @param {(data: any) => boolean} isReply */
function exchange(message, isReply) {
  return new Promise((done) => {
    const take = (/** @type {MessageEvent} */ { data }) => {
      if (!isReply(data)) return;
      worker.removeEventListener("message", take);
      done(data);
    };
    worker.addEventListener("message", take);
    worker.postMessage(message);
  });
}

/** End the cluster, and start another one. Requests wait for it. @param {number} [count] @param {boolean} [isBasic] */
export async function replaceCluster(count = nodes, isBasic = false) {
  ready = ready.then(() => {
    reported.clear();
    return exchange({ start: count, isBasic }, ({ state }) => state === "ready");
  });
  await takeToken();
}

/** Stop time for the cluster and for the picture, or let it continue while the page is visible. @param {boolean} isRunning */
export const setTimeRunning = (isRunning) => time.setHeld(!isRunning);

/** The time in the worker, in seconds since 1970. @returns {Promise<number>} */
export async function clusterTime() {
  const id = Math.random();
  return (await exchange({ id, clock: true }, (data) => data.id === id)).now;
}

/** The latest reports of each server about its data. @type {Map<string, {applied: number, lines: string[]}[]>} */
const reported = new Map();
worker.addEventListener("message", ({ data }) => {
  if (data.server) reported.set(data.server, [...(reported.get(data.server) ?? []), data].slice(-KEPT_REPORTS));
});

/** The data of a server after it had applied this entry. @param {string} server @param {number} applied */
export function dataOf(server, applied) {
  const earlier = reported.get(server)?.filter((report) => report.applied <= applied) ?? [];
  return earlier.sort((one, other) => one.applied - other.applied).at(-1)?.lines ?? [];
}

/** What runs here, with a choice of the number of nodes. */
function sizeChoice() {
  const select = document.createElement("select");
  select.setAttribute("aria-label", "Nodes of a new cluster");
  select.append(...SIZES.map((size) => new Option(`${size} nodes`, String(size), size === nodes, size === nodes)));
  select.addEventListener("change", () => location.assign(`${PAGE}?nodes=${select.value}`));
  const link = document.createElement("a");
  link.textContent = "Start with the three-minute introduction.";
  link.href = "#introduction";
  return [
    "This is a real Raft cluster of ",
    select,
    ", which only this page uses. Send it a command, or kill a server. New to Raft? ",
    link,
  ];
}

/**
 * Ask the dashboard in the worker.
 *
 * @param {string} path  Below the site, such as `v1/status`.
 * @param {RequestInit} [init]
 * @returns {Promise<Response>}
 */
async function ask(path, { method = "GET", headers = {}, body = "" } = {}) {
  await ready;
  const id = `${path} ${Math.random()}`;
  return new Promise((done) => {
    /** @type {ReadableStreamDefaultController<Uint8Array>} */
    let controller;
    const stream = new ReadableStream({
      start: (given) => void (controller = given),
      cancel: () => {
        worker.removeEventListener("message", take);
        worker.postMessage({ id, cancel: true });
      },
    });
    const take = (/** @type {MessageEvent} */ { data }) => {
      if (data.id !== id) return;
      if (data.part === "start") done(new Response(stream, { status: data.value[0], headers: data.value[1] }));
      else if (data.part === "body") controller.enqueue(data.value);
      else {
        worker.removeEventListener("message", take);
        controller.close();
      }
    };
    worker.addEventListener("message", take);
    worker.postMessage({ id, method, path: `/${path}`, headers: [...new Headers(headers)], body });
  });
}

/** The part of an address below this site; null for another site. @param {string | URL | Request} input */
function pathOf(input) {
  const address = new URL(input instanceof Request ? input.url : input, document.baseURI).href;
  const folder = [SITE, PAGE].find((one) => address.startsWith(one));
  return folder ? address.slice(folder.length) : null;
}

window.fetch = (input, init) => {
  const path = pathOf(input);
  if (path === null) return load(input, init);
  if (isRun(path)) return runOf(path);
  if (COMPUTES_STORIES && path.startsWith("bug_stories/")) return ask(path);
  return API.test(path) ? ask(fork + path, init) : load(SITE + path, init);
};

/** The stream of events from the worker, with what the page uses of an `EventSource`.
 *
 * It also dispatches `pause` and `resume`, when time stops and continues in the worker. */
class TabEvents extends EventTarget {
  /** It holds no connection of the browser, so a hidden page can keep it. */
  isFromWorker = true;
  #isClosed = false;
  #reportTime = () => this.dispatchEvent(new Event(time.isRunning ? "resume" : "pause"));

  /** @param {string | URL} address */
  constructor(address) {
    super();
    void this.#follow(fork + pathOf(address));
  }

  close() {
    this.#isClosed = true;
    time.removeEventListener("change", this.#reportTime);
  }

  /** The page calls this when it reads an event late. */
  catchUp() {
    if (!given) void time.catchUp(clusterTime);
  }

  /** @param {string} path */
  async #follow(path) {
    const response = await ask(path);
    this.dispatchEvent(new Event("open"));
    this.#reportTime();
    time.addEventListener("change", this.#reportTime);
    const reader = /** @type {ReadableStream<Uint8Array>} */ (response.body).getReader();
    const decoder = new TextDecoder();
    let text = "";
    for (;;) {
      const { done, value } = await reader.read();
      if (done) break;
      if (this.#isClosed) continue; // The stream ends with its cluster.
      const events = (text + decoder.decode(value, { stream: true })).split("\n\n");
      text = events.pop() ?? "";
      for (const event of events) this.#tell(event);
    }
    this.close();
    this.dispatchEvent(new Event("error"));
  }

  /** @param {string} event */
  #tell(event) {
    const fields = Object.fromEntries(event.split("\n").map((line) => line.split(/: (.*)/s, 2)));
    this.dispatchEvent(new MessageEvent(fields.event ?? "message", { data: fields.data }));
  }
}
/** @type {any} */ (window).EventSource = TabEvents;

window.open = (address, target, features) => {
  const path = pathOf(address ?? "");
  if (path === null || !FORK.test(path)) return openWindow(address, target, features);
  const opened = openWindow(`${SITE}?fork=${path}`, "_blank");
  if (!opened) throw new Error("The browser did not allow a new tab. Allow it for this site, and fork again.");
  return opened;
};

if (fork) {
  // A lesson in this page would replace the cluster of the original tab.
  for (const link of document.querySelectorAll("#site a[href^='#']"))
    link.setAttribute("href", PAGE + link.getAttribute("href"));
  document.addEventListener("click", (event) => {
    if (!(event.target instanceof Element && event.target.closest("#origin a"))) return;
    event.preventDefault();
    window.close();
  });
  const watch = setInterval(() => {
    if (isOriginalOpen()) return;
    clearInterval(watch);
    new Progress("").end(
      "The tab that ran this cluster was closed, stopped or loaded again, so the cluster has ended.",
    );
  }, 1000);
}

/** Whether the tab that opened this fork still has its cluster. */
function isOriginalOpen() {
  try {
    if (window.opener.closed || "ended" in window.opener.document.body.dataset) return false;
    return /** @type {any} */ (window.opener).tfraftWorker === worker;
  } catch {
    return false; // It shows another site now.
  }
}

/** Requests that change something need the token of the cluster, which its own page has. */
async function takeToken() {
  const page = await (await ask(fork)).text();
  const token = /name="tfraft-token" content="([^"]*)"/.exec(page)?.[1] ?? "";
  document.querySelector('meta[name="tfraft-token"]')?.setAttribute("content", token);
}
void takeToken();
