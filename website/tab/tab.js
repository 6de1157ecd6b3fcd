/** Lets the dashboard work without a server: a Web Worker in this tab answers the requests of the page.
 *
 * Loaded before `app.js`. It replaces `fetch` and `EventSource` for the paths of the API. A fork opens in its own tab, and
 * uses the worker of the tab that opened it. (A Service Worker could do the same, but needs HTTPS.)
 */

import { Progress } from "./progress.js";
import { first, isLinked, isRun, runOf } from "./runs.js";

/** The folder of the dashboard's files. */
const SITE = new URL("../", import.meta.url).href;
/** The folder of this page: the same one, or the one above for the start page. */
const PAGE = new URL(".", document.baseURI).href;
const API = /^(?:forks\/[0-9]+\/)?(?:v1\/|openapi\.json$|$)/;
const FORK = /^forks\/[0-9]+\//;
const SIZES = [3, 4, 5, 6, 7, 9, 11, 13, 15];

const parameters = new URLSearchParams(location.search);
const fork = FORK.exec(parameters.get("fork") ?? "")?.[0] ?? "";
const nodes = SIZES.find((size) => String(size) === parameters.get("nodes")) ?? 3;
const load = window.fetch.bind(window);
const openWindow = window.open.bind(window);

/** @type {Worker | undefined} */
const original = fork ? /** @type {any} */ (window.opener)?.tfraftWorker : undefined;
/** The course brings its own worker. @type {Worker | undefined} */
const given = /** @type {any} */ (window).tfraftWorker;
const worker = original ?? given ?? new Worker(new URL("worker.js", import.meta.url), { type: "module" });
/** @type {any} */ (window).tfraftWorker = worker;
const ready = original ? Promise.resolve() : isLinked ? first.then(started) : started();

/** Start the cluster, and say how far it is. */
function started() {
  const progress = new Progress("A real cluster is starting in this tab.", "Until then you see a recorded run.");
  const fail = (/** @type {string} */ why) => progress.end(`The cluster could not start in this browser: ${why}`);
  return new Promise((done) => {
    worker.addEventListener("message", ({ data }) => {
      progress.showLoading(data);
      if (data.state === "cluster") progress.show("The cluster starts.", 0.9);
      else if (data.failed) fail(data.failed.trim().split("\n").at(-1));
      else if (data.state === "ready") {
        progress.end(...sizeChoice());
        done(undefined);
      }
    });
    worker.addEventListener("error", (event) => fail(event.message ?? "the worker did not load"));
    worker.postMessage({ start: nodes });
  });
}

/** What runs here, and how many nodes there are to be. */
function sizeChoice() {
  const select = document.createElement("select");
  select.setAttribute("aria-label", "Nodes of a new cluster");
  select.append(...SIZES.map((size) => new Option(`${size} nodes`, String(size), size === nodes, size === nodes)));
  select.addEventListener("change", () => location.assign(`${PAGE}?nodes=${select.value}`));
  const link = (/** @type {string} */ text, /** @type {string} */ hash) =>
    Object.assign(document.createElement("a"), { textContent: text, href: hash });
  return [
    "This cluster runs in this tab, and ends with it. Start a new one with ",
    select,
    " · New to Raft? ",
    link("A three-minute introduction", "#introduction"),
    " · ",
    link("Twelve lessons", "#lesson=1"),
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
  // A fork has the same files as the original.
  return API.test(path) ? ask(path, init) : load(SITE + path.replace(FORK, ""), init);
};

/** The stream of events from the worker, with what the page uses of an `EventSource`. */
class TabEvents extends EventTarget {
  /** @param {string | URL} address */
  constructor(address) {
    super();
    void this.#follow(pathOf(address) ?? "");
  }

  /** @param {string} path */
  async #follow(path) {
    const response = await ask(path);
    this.dispatchEvent(new Event("open"));
    const reader = /** @type {ReadableStream<Uint8Array>} */ (response.body).getReader();
    const decoder = new TextDecoder();
    let text = "";
    for (;;) {
      const { done, value } = await reader.read();
      if (done) break;
      const events = (text + decoder.decode(value, { stream: true })).split("\n\n");
      text = events.pop() ?? "";
      for (const event of events) this.#tell(event);
    }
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
  // Links with only a fragment would lead to the base, where there is no page.
  for (const link of document.querySelectorAll("#site a[href^='#']"))
    link.setAttribute("href", PAGE + link.getAttribute("href"));
  const base = document.createElement("base");
  base.href = SITE + fork;
  document.head.prepend(base);
  document.addEventListener("click", (event) => {
    if (!(event.target instanceof Element && event.target.closest("#origin a"))) return;
    event.preventDefault();
    window.close();
  });
  const watch = setInterval(() => {
    if (isOriginalOpen()) return;
    clearInterval(watch);
    new Progress("").end("The tab that ran this cluster was closed or loaded again, so the cluster has ended.");
  }, 1000);
}

/** Whether the tab that opened this fork still has its cluster. */
function isOriginalOpen() {
  try {
    return !window.opener.closed && /** @type {any} */ (window.opener).tfraftWorker === worker;
  } catch {
    return false; // It shows another site now.
  }
}

// What changes something needs the token of this run, which the page at / has.
void ask(fork)
  .then((response) => response.text())
  .then((page) => {
    const token = /name="tfraft-token" content="([^"]*)"/.exec(page)?.[1] ?? "";
    document.querySelector('meta[name="tfraft-token"]')?.setAttribute("content", token);
  });
