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
};

/** @typedef {[kind: string, ...values: any[]]} Message */

export class Python {
  #frame = document.createElement("iframe");
  /** @type {Promise<void>} */
  #loaded;
  /** @type {Promise<MessagePort>} */
  #worker;
  /** @type {(message: Message) => void} */
  #tellTask = () => {};

  /**
   * Load Python, and start the first worker.
   *
   * @param {string} module  A Python file beside this one, without its ending. Its functions are what a worker can do.
   * @param {(loaded: number) => void} onLoad  Gets the number of bytes loaded so far.
   */
  constructor(module, onLoad) {
    this.module = module;
    this.#loaded = this.#load(onLoad);
    this.#worker = this.#start();
  }

  /** Whether the next task can begin at once. */
  get ready() {
    return this.#worker.then(() => {});
  }

  /**
   * Call a function of the module with these arguments. It sends messages. The last one is `stopped` if it is stopped.
   *
   * @param {string} call
   * @param {unknown[]} args
   * @param {(message: Message) => void} onMessage
   */
  async run(call, args, onMessage) {
    this.#tellTask = onMessage;
    const port = await this.#worker;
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
    this.#worker = this.#start();
  }

  /** @param {(loaded: number) => void} onLoad */
  async #load(onLoad) {
    let loaded = 0;
    const files = await Promise.all(
      Object.entries(FILES).map(async ([name, address]) => {
        const response = await fetch(address);
        if (!response.ok || !response.body) throw new Error(`${name} did not load.`);
        const counter = new TransformStream({
          transform(part, controller) {
            onLoad((loaded += part.length));
            controller.enqueue(part);
          },
        });
        const body = response.body.pipeThrough(counter);
        const file = name.endsWith(".wasm") ? body.pipeThrough(new DecompressionStream("deflate")) : body;
        return [name, await new Response(file).arrayBuffer()];
      }),
    );
    this.source = await (await fetch(new URL(`${this.module}.py`, HERE))).text();
    this.#frame.hidden = true;
    this.#frame.setAttribute("sandbox", "allow-scripts");
    this.#frame.src = new URL("sandbox.html", HERE).href;
    const isLoaded = new Promise((done) => this.#frame.addEventListener("load", done, { once: true }));
    document.body.append(this.#frame);
    await isLoaded;
    this.#tell({ files: Object.fromEntries(files) });
  }

  /** @returns {Promise<MessagePort>} */
  async #start() {
    await this.#loaded;
    const { port1, port2 } = new MessageChannel();
    this.#tell({ start: { main: this.module, source: this.source } }, [port2]);
    return new Promise((done, fail) => {
      port1.onmessage = ({ data: [kind, text] }) => (kind === "ready" ? done(port1) : fail(new Error(text)));
    });
  }

  /** @param {object} message @param {Transferable[]} [ports] */
  #tell(message, ports = []) {
    // The frame has no origin that could be named.
    this.#frame.contentWindow?.postMessage(message, "*", ports);
  }
}
