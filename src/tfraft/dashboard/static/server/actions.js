/** The actions on a node: when they are available, and the request for each. */

/** @typedef {[method: string, path: string, body?: unknown]} Request  The path is relative to the page. */

/**
 * @typedef {object} Action
 * @property {string} verb  Also the name of its consequence.
 * @property {string} label
 * @property {(state: string, isLeader: boolean) => boolean} fits  Whether it is useful for a node in this state.
 * @property {string} [offer]  The operation that the server must permit; by default the verb, applied to a node.
 * @property {boolean} [forever]  Whether it cannot be undone, and needs a confirmation.
 * @property {(node: string, others: string[]) => Request} request
 */

const runs = (/** @type {string} */ state) => state === "running";
const isAway = (/** @type {string} */ state) => ["stopped", "killed", "failed"].includes(state);
const nodeAt = (/** @type {string} */ node) => `v1/nodes/${encodeURIComponent(node)}`;

/**
 * An action that corresponds to one operation of the API on a node.
 *
 * @param {string} verb
 * @param {string} label
 * @param {Action["fits"]} fits
 * @returns {Action}
 */
function ofNode(verb, label, fits) {
  return { verb, label, fits, request: (node) => ["POST", `${nodeAt(node)}:${verb}`, {}] };
}

/** @type {Action[]} */
export const ACTIONS = [
  ofNode("kill", "Kill", runs),
  ofNode("stop", "Stop", runs),
  ofNode("start", "Start", isAway),
  ofNode("pause", "Pause", runs),
  ofNode("resume", "Resume", (state) => state === "paused"),
  {
    verb: "isolate",
    label: "Isolate",
    fits: runs,
    offer: "POST /v1/network:partition",
    request: (node, others) => ["POST", "v1/network:partition", { groups: [[node], others] }],
  },
  {
    verb: "slow",
    label: "Slow 200 ms",
    fits: runs,
    offer: "POST /v1/network:slow",
    request: (node) => ["POST", "v1/network:slow", { node, ms: 200 }],
  },
  {
    verb: "lose",
    label: "Lose 20 %",
    fits: runs,
    offer: "POST /v1/network:lose",
    request: (node) => ["POST", "v1/network:lose", { node, share: 0.2 }],
  },
  {
    verb: "slow-disk",
    label: "Slow disk 1 s",
    fits: runs,
    offer: "POST /v1/disk:slow",
    request: (node) => ["POST", "v1/disk:slow", { node, ms: 1000 }],
  },
  {
    verb: "transfer",
    label: "Make leader",
    fits: (state, isLeader) => runs(state) && !isLeader,
    offer: "POST /v1/leader:transfer",
    request: (node) => ["POST", "v1/leader:transfer", { to: node }],
  },
  ofNode("snapshot", "Snapshot", runs),
  {
    verb: "remove",
    label: "Remove",
    fits: () => true,
    offer: "DELETE /v1/nodes/{id}",
    forever: true,
    request: (node) => ["DELETE", nodeAt(node)],
  },
];

/** The actions that simulate faults, which are not available for every cluster. */
export const BREAKING = new Set(["kill", "stop", "start", "pause", "resume", "isolate", "slow", "lose", "slow-disk"]);

/** Whether the server permits it. @param {Action} action @param {Set<string>} offered */
export function isOffered({ verb, offer }, offered) {
  return offered.has(offer ?? `POST /v1/nodes/{id}:${verb}`);
}
