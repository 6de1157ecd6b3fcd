/** Connects the page to a worker process of `tf-raft start`: see `app.py`.
 *
 * The site replaces this file by website/tab/connection.js, whose workers run in the browser.
 */

import { contentOf, Refused } from "../server/api.js";
import { ownerChecked } from "../server/owner.js";

/** Whether the worker computes the stories of bugs. Otherwise they are files. */
export const COMPUTES_STORIES = true;

const RETRY_PAUSES_MS = [100, 500, 2000];

/** @returns {never} */
function noAnswer() {
  throw new Error("tf-raft does not answer. If it has quit, first start it again in your terminal.");
}

/** @returns {Worker} */
export const newWorker = () => /** @type {any} */ (new RemoteWorker());

/** Wait until the page is loaded and visible. On two cores, a process that starts earlier delays the first picture. */
async function pageShown() {
  if (document.readyState !== "complete") await new Promise((done) => addEventListener("load", done));
  await new Promise(requestAnimationFrame);
}

/** A worker process, with what the page uses of a `Worker`. */
class RemoteWorker extends EventTarget {
  #address = new URL(`../workers/${crypto.getRandomValues(new Uint32Array(2)).join("")}`, import.meta.url).href;
  #connection = new AbortController();
  #unsent = "";
  #requestCount = 0;
  /** The latest request. Each waits for the one before, so that messages keep their order. @type {Promise<unknown>} */
  #sent;

  constructor() {
    super();
    const started = ownerChecked.then(pageShown).then(() => this.#post(this.#address));
    this.#sent = started;
    started.then((response) => this.#read(response)).catch((error) => this.#fail(error));
    // A browser may keep a page for its Back button.
    addEventListener("pagehide", () => this.terminate());
    addEventListener("pageshow", ({ persisted }) => persisted && location.reload());
  }

  /** @param {object} message */
  postMessage(message) {
    this.#unsent += `${JSON.stringify(message)}\n`;
    this.#sent = this.#sent.then(() => this.#flush()).catch((error) => this.#fail(error));
  }

  terminate() {
    this.#connection.abort();
  }

  async #flush() {
    const lines = this.#unsent;
    this.#unsent = "";
    if (!lines) return;
    // The request or its response may get lost. By its number, the server knows a repetition.
    const address = `${this.#address}/messages?number=${++this.#requestCount}`;
    for (const pauseMs of RETRY_PAUSES_MS) {
      if (await this.#post(address, lines).catch(() => null)) return;
      if (this.#connection.signal.aborted) return;
      await new Promise((done) => setTimeout(done, pauseMs));
    }
    await this.#post(address, lines);
  }

  /** @param {string} address @param {string} [body] */
  async #post(address, body) {
    // With any other Accept, jupyter-server-proxy holds a response back until it ends, and a worker's output never does.
    const headers = { "X-Tfraft-Token": contentOf("tfraft-worker-token"), Accept: "text/event-stream" };
    const { signal } = this.#connection;
    const response = await fetch(address, { method: "POST", headers, body, signal }).catch(noAnswer);
    if (response.ok) return response;
    const { message } = new Refused(await response.json().catch(() => ({})));
    throw new Error(`tf-raft has refused this page with status ${response.status}. ${message}`);
  }

  /** @param {Response} response */
  async #read(response) {
    const reader = /** @type {ReadableStream} */ (response.body).pipeThrough(new TextDecoderStream()).getReader();
    let incomplete = "";
    for (;;) {
      const { done, value } = await reader.read().catch(noAnswer);
      if (done) noAnswer();
      const lines = (incomplete + value).split("\n");
      incomplete = lines.pop() ?? "";
      for (const line of lines.filter(Boolean)) this.#deliver(JSON.parse(line));
    }
  }

  /** @param {Error} error */
  #fail(error) {
    this.#deliver({ ended: error.message });
  }

  /** @param {any} data */
  #deliver(data) {
    if (this.#connection.signal.aborted) return;
    if (data.ended) this.terminate();
    if (data.part === "body") data.value = Uint8Array.from(data.value, (one) => String(one).charCodeAt(0));
    this.dispatchEvent(new MessageEvent("message", { data }));
  }
}
