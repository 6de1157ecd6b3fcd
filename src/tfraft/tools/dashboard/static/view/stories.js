/** The list of recorded stories, and of experiments for a running cluster.
 *
 * @import {Link, Run} from "../server/run_links.js"
 */

import { addressOf, contentOf } from "../server/api.js";
import { byId, make } from "./dom.js";

/** First experiments for a test cluster, some with an operation that they need. @type {[string, string, string?][]} */
const EXPERIMENTS = [
  [
    "Stop the leader.",
    "Choose it in the picture, then Kill. The first of the others whose election timer expires requests votes. " +
      "Nodes in separate processes notice that their connections to the leader end, and shorten their timers.",
  ],
  [
    "Write without a majority.",
    "An isolated leader steps down quickly, so slow time down to 0.01× with the − under “More controls” (only a " +
      "cluster in memory can do that). Isolate the leader, choose its name under “Send to”, and send " +
      "SET a 2: it is stored there, but not committed. When there is a new leader, heal the network, and see what " +
      "happened to the entry.",
  ],
  [
    "Let a node catch up.",
    "Kill a node, write a few entries, and start it again. The leader goes back in its log until both agree.",
  ],
  [
    "Add a server.",
    "Press “More controls”, then “Add a node”. It receives the log before it becomes a voter.",
    "POST /v1/nodes",
  ],
  [
    "Transfer leadership.",
    "Choose a follower, then Make leader. This needs no election timeout.",
    "POST /v1/leader:transfer",
  ],
];

/** @typedef {{name: string, title: string}} Listed */

/**
 * Set up the dialog behind the "Stories" button.
 *
 * @param {(link: Link) => void} open  Plays a story, a bug or a seed.
 * @param {(file: File) => void} openFile  Plays a trace.
 * @param {() => boolean} isLive  Whether there is a running cluster.
 * @param {(operation: string) => boolean} isOffered  Whether that cluster offers an operation.
 */
export function prepareStories(open, openFile, isLive, isOffered) {
  const dialog = /** @type {HTMLDialogElement} */ (byId("stories"));
  const file = make("input", { type: "file", accept: ".trace,.jsonl,.json,.txt", "aria-label": "Trace file" });
  file.addEventListener("change", () => {
    dialog.close();
    if (file.files?.[0]) openFile(file.files[0]);
    file.value = ""; // Otherwise the same file would be no change.
  });
  const show = async () => {
    /** @type {Listed[]} */
    const listed = await (await fetch(addressOf("stories/index.json"))).json();
    const play = (/** @type {Run["kind"]} */ kind, /** @type {string} */ name) => {
      dialog.close();
      open({ kind, name, minutes: "", at: null });
    };
    const experiments = EXPERIMENTS.filter(([, , operation]) => !operation || isOffered(operation));
    dialog.replaceChildren(
      make(
        "form",
        { method: "dialog" },
        isLive() && make("h2", { tabindex: -1, autofocus: true }, "Try it on this cluster"),
        isLive() &&
          make(
            "ol",
            { class: "experiments" },
            ...experiments.map(([title, text]) => make("li", {}, make("b", {}, title), ` ${text}`)),
          ),
        make("h2", {}, "Step by step"),
        buttons(listed, (name) => play("story", name)),
        // Only the page that downloads Python has a simulator.
        ...(contentOf("tfraft-meanwhile") ? seedChoice((seed) => play("seed", seed)) : []),
        make("label", { class: "file" }, "Play a trace file: ", file),
        make("menu", {}, make("button", { class: "strong" }, "Close")),
      ),
    );
    dialog.showModal();
  };
  byId("stories-open").addEventListener("click", () => void show());
}

/** @param {Listed[]} runs @param {(name: string) => void} play */
function buttons(runs, play) {
  const created = runs.map(({ name, title }) => make("button", { type: "button", click: () => play(name) }, title));
  return make("div", { class: "stories" }, ...created);
}

/** A field for any seed of the simulator. @param {(seed: string) => void} play */
function seedChoice(play) {
  const seed = make("input", { type: "number", min: 0, value: 7, "aria-label": "Seed" });
  const start = () => seed.reportValidity() && play(seed.value);
  // Enter would close the dialog otherwise.
  seed.addEventListener("keydown", (event) => {
    if (event.key !== "Enter") return;
    event.preventDefault();
    start();
  });
  return [
    make("h2", {}, "Random faults"),
    make("p", { class: "buttons" }, "Seed ", seed, make("button", { type: "button", click: start }, "Simulate")),
  ];
}
