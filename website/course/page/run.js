/** Runs the reader's own Raft behind the dashboard: its requests go to a cluster in the sandbox.
 *
 * Loaded before `tab.js` of the page without a server, which uses the worker that is in `tfraftWorker`.
 */

import { Python } from "./python.js";
import { isFinished, recall } from "./store.js";

/** The finished steps whose code runs here. The final step is a cluster of its own. */
const OWN = (
  new URLSearchParams(location.search).has("node")
    ? ["node"]
    : ["election", "log", "persistence", "snapshots", "membership"]
).filter(isFinished);

/** Looks like the worker in which `tab.js` otherwise starts a cluster, see `worker.js` there. */
class StudentWorker extends EventTarget {
  #python = new Python("running", (loaded) => this.#tell({ loaded }));

  /** @param {any} message */
  postMessage(message) {
    const { id, cancel, method, path, headers, body } = message;
    if (message.start) void this.#start().catch((error) => this.#tell({ failed: String(error) }));
    else if (cancel) this.#call("cancel", id);
    else this.#call("request", id, method, path, JSON.stringify(headers), body);
  }

  async #start() {
    /** @type {{name: string, answer: string}[]} */
    const steps = await (await fetch(new URL("steps.json", import.meta.url))).json();
    const codes = Object.fromEntries(OWN.map((step) => [step, recall(step).code]));
    const solutions = Object.fromEntries(steps.filter((step) => step.answer).map((step) => [step.name, step.answer]));
    await this.#python.start();
    this.#tell({ state: "cluster" });
    this.#call("start", JSON.stringify(codes), JSON.stringify(solutions));
  }

  /** @param {string} name @param {...string} args */
  #call(name, ...args) {
    void this.#python.run(name, args, this.#take);
  }

  /** Pass on what comes from Python. @param {import("./python.js").Message} message */
  #take = ([kind, ...values]) => {
    if (kind === "failed") this.#tell({ failed: values[0] });
    else if (kind === "ready") {
      this.#tell({ state: "ready" });
      introduce();
    } else if (kind === "part") {
      const [id, part, value] = values;
      this.#tell({ id, part, value: typeof value === "string" ? JSON.parse(value) : value });
    }
  };

  /** @param {object} data */
  #tell(data) {
    this.dispatchEvent(new MessageEvent("message", { data }));
  }
}

/** Say whose code runs here, in place of what `tab.js` says about its own cluster. */
function introduce() {
  const link = document.createElement("a");
  link.href = new URL("index.html", import.meta.url).href;
  link.textContent = "Back to the course";
  const text = OWN.length ? `These nodes run your code for ${OWN.join(", ")}` : "These nodes run the solutions";
  const commands = OWN.includes("node") ? ", with GET, SET and APPEND" : "";
  document.querySelector(".banners > [role=status]")?.replaceChildren(`${text}${commands}. `, link);
}

/** @type {any} */ (window).tfraftWorker = new StudentWorker();
