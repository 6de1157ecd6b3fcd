/** The data on each server, below the picture: what it has applied, and the commands that are only in its log.
 *
 * @import {Node} from "../../model/types.js"
 * @import {Scene} from "../../view/scene.js"
 */

import { entryAt } from "../../model/world.js";
import { hueOf } from "../../text/format.js";
import { arrange, byId, change, make } from "../../view/dom.js";
import { stateOf } from "../../view/logs.js";
import { dataOf, isFork } from "../tab.js";

const COMMAND = 0;
const SHOWN_PENDING = 2;
/** On a phone, the end of each log is shown here, too. */
const SHOWN_ENTRIES = 7;

export class ServerDataView {
  #place = make("ul", { id: "data", "aria-label": "Data on each server" });

  constructor() {
    byId("picture").after(this.#place);
  }

  /** @param {Scene} scene */
  show({ ids, world, history }) {
    // Recorded runs have logs, but no data.
    const hasData = history.header.source === "live" && !isFork;
    change(this.#place, "data-logs-only", !hasData);
    const nodes = ids.map((id) => world.nodes[id]).filter((node) => node !== undefined);
    const last = Math.max(SHOWN_ENTRIES, ...nodes.map((node) => node.last));
    const cards = nodes.map((node) => contentOf(node, last, hasData));
    arrange(this.#place, cards, (card) => JSON.stringify(card), created);
  }
}

/** @param {Node} node @param {number} last  The last index to show. @param {boolean} hasData */
function contentOf(node, last, hasData) {
  const indexes = Array.from({ length: SHOWN_ENTRIES }, (_, column) => last - SHOWN_ENTRIES + 1 + column);
  const pending = node.log.filter(({ index, kind, command }) => index > node.applied && kind === COMMAND && command);
  return {
    id: node.id,
    role: node.role,
    cells: indexes.map((index) => ({ state: stateOf(node, index), term: entryAt(node, index)?.term })),
    values: hasData ? dataOf(node.id, node.applied) : [],
    pending: hasData ? pending.slice(-SHOWN_PENDING).map(({ command }) => command) : [],
  };
}

/** @param {ReturnType<typeof contentOf>} card */
function created({ id, role, cells, values, pending }) {
  const log = cells.map(({ state, term }) =>
    make("span", { class: "cell", "data-state": state, "data-hue": term && hueOf(term) }, term ? String(term) : ""),
  );
  return make(
    "li",
    { "data-server": id, "data-role": role },
    make("b", {}, id, role === "leader" && " ★", role === "down" && " ✕"),
    make("span", { class: "log", "aria-hidden": "true" }, ...log),
    make(
      "span",
      { class: "values" },
      ...values.map((text) => make("code", {}, text)),
      ...pending.map((text) => make("code", { class: "pending" }, text, make("small", {}, " only in the log"))),
    ),
  );
}
