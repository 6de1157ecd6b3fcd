/** Python in a sandbox, and the worker in which it runs. */

const HERE = new URL(".", import.meta.url);
/** The site's page with a cluster has the same Python, so the browser loads it only once. */
const PYTHON = new URL("../live/tab/", HERE);
const FILES = {
  "pyodide.js": new URL("pyodide/pyodide.js", PYTHON),
  "pyodide.asm.js": new URL("pyodide/pyodide.asm.js", PYTHON),
  "pyodide.asm.wasm": new URL("pyodide/pyodide.asm.wasm.deflated", PYTHON),
  "pyodide-lock.json": new URL("pyodide/pyodide-lock.json", PYTHON),
  "python_stdlib.zip": new URL("pyodide/python_stdlib.zip", PYTHON),
  "packages.zip": new URL("packages.zip", PYTHON),
  "worker.js": new URL("worker.js", HERE),
  "sandbox.html": new URL("sandbox.html", HERE), // The frame loads it too, but would report no error.
};
/** A download can stall without an error, and a frame reports none. Loading fails after this time without progress. */
const SILENCE_MS = 20_000;

/** @typedef {[kind: string, ...values: any[]]} Message */

export class Python {
  /** The frame of the sandbox, with all files. @type {Promise<HTMLIFrameElement> | null} */
  #frame = null;
  /** @type {Promise<MessagePort> | null} */
  #worker = null;
  /** Whether the worker has been given a task. */
  #isUsed = false;
  /** @type {(message: Message) => void} */
  #tellTask = () => {};

  /**
   * @param {string} module  A Python file beside this one, without its ending. Its functions are what a worker can do.
   * @param {(loaded: number) => void} onLoad  Gets the number of bytes loaded so far.
   */
  constructor(module, onLoad) {
    this.module = module;
    this.onLoad = onLoad;
  }

  /** Load Python and start a worker, unless that is done or under way. After a failure, the next call tries again. */
  start() {
    this.#worker ??= this.#newWorker().catch((error) => {
      this.close();
      throw error;
    });
    return this.#worker;
  }

  /**
   * Call a function of the module with these arguments. It sends messages. The last one is `stopped` if it is stopped.
   * Returns when the function has begun.
   *
   * @param {string} call
   * @param {unknown[]} args
   * @param {(message: Message) => void} onMessage
   */
  async run(call, args, onMessage) {
    this.#tellTask = onMessage;
    const port = await this.start();
    if (this.#tellTask !== onMessage) return;
    this.#isUsed = true;
    port.onmessage = ({ data }) => {
      // Messages can still arrive after the worker was stopped.
      if (this.#tellTask === onMessage) onMessage(data);
    };
    port.postMessage({ call, args });
  }

  /** End the worker, whatever it does, and start another one, on which the code so far has no influence. */
  restart() {
    this.#tellTask(["stopped"]);
    this.#tellTask = () => {};
    if (!this.#isUsed) return;
    this.#isUsed = false;
    this.#worker = null;
    this.start().catch(() => {}); // The next task tries again, and reports the error.
  }

  /** Remove the sandbox, with its worker and its files. */
  close() {
    this.#frame?.then((frame) => frame.remove()).catch(() => {});
    this.#frame = null;
    this.#worker = null;
  }

  /** @returns {Promise<MessagePort>} */
  async #newWorker() {
    this.#frame ??= this.#load();
    const frame = await this.#frame;
    const { port1, port2 } = new MessageChannel();
    // The frame has no origin that could be named.
    frame.contentWindow?.postMessage({ start: { main: this.module } }, "*", [port2]);
    return new Promise((done, fail) => {
      port1.onmessage = ({ data: [kind, text] }) => (kind === "ready" ? done(port1) : fail(new Error(text)));
      void messageOf(frame).then((text) => fail(new Error(text)));
    });
  }

  async #load() {
    const frame = document.createElement("iframe");
    const downloads = new AbortController();
    let timer = 0;
    let loaded = 0;
    /** @type {(bytes: number) => void} */
    let onBytes = () => {};
    const stalled = new Promise((_, fail) => {
      onBytes = (bytes) => {
        if (downloads.signal.aborted) return;
        clearTimeout(timer);
        timer = setTimeout(() => fail(new Error("its files have stopped arriving")), SILENCE_MS);
        this.onLoad((loaded += bytes));
      };
    });
    onBytes(0);
    frame.hidden = true;
    frame.setAttribute("sandbox", "allow-scripts");
    frame.src = FILES["sandbox.html"].href;
    document.body.append(frame);
    const addresses = { ...FILES, "main.py": new URL(`${this.module}.py`, HERE) };
    const files = Object.entries(addresses).map(async ([name, address]) => {
      return [name, await download(address, downloads.signal, onBytes)];
    });
    try {
      await Promise.race([Promise.all([messageOf(frame), ...files]), stalled]);
      frame.contentWindow?.postMessage({ files: Object.fromEntries(await Promise.all(files)) }, "*");
      return frame;
    } catch (error) {
      frame.remove();
      throw error;
    } finally {
      clearTimeout(timer);
      downloads.abort();
    }
  }
}

/** The content of a file. @param {URL} address @param {AbortSignal} signal @param {(bytes: number) => void} onBytes */
async function download(address, signal, onBytes) {
  const counter = new TransformStream({
    transform(part, controller) {
      onBytes(part.length);
      controller.enqueue(part);
    },
  });
  try {
    const response = await fetch(address, { signal });
    if (!response.ok || !response.body) throw new Error(response.statusText);
    const body = response.body.pipeThrough(counter);
    const file = address.pathname.endsWith(".deflated") ? body.pipeThrough(new DecompressionStream("deflate")) : body;
    return await new Response(file).arrayBuffer();
  } catch (cause) {
    throw new Error(`${address.pathname.split("/").at(-1)} did not load`, { cause });
  }
}

/** The next message of the sandbox, see `sandbox.js`. @param {HTMLIFrameElement} frame @returns {Promise<string>} */
function messageOf(frame) {
  return new Promise((done) => {
    addEventListener("message", function take({ source, data }) {
      if (source !== frame.contentWindow) return;
      removeEventListener("message", take);
      done(String(data));
    });
  });
}
