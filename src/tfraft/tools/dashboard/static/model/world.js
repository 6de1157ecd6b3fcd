/** The page's copy of the cluster's state, updated by each event. States are immutable, and share unchanged parts.
 *
 * @import {Entry, LogChange, Node, Part, TraceEvent, World} from "./types.js"
 */

/** Number of entries kept of each log; the server has the others. */
export const ENTRIES_KEPT = 400;
const LOST_KEPT = 30;
/** A field that is in the first report of each part of a node's state. @type {Record<Part, string>} */
const FIELD_OF = { leader: "leader", votes: "voted_for", log: "last" };

/** @type {World} */
export const NOTHING = { t: 0, nodes: {}, network: {}, sampled_at: -Infinity, violation: null };

/**
 * The state after `event`.
 *
 * @param {World} world
 * @param {TraceEvent} event
 * @returns {World}
 */
export function after(world, event) {
  const network = event.network ?? world.network;
  const sampled_at = event.dropped ? event.t : world.sampled_at;
  const violation =
    event.action === "Violation" ? { node: event.node ?? null, text: event.text ?? "" } : world.violation;
  if (!event.node) return { t: event.t, nodes: world.nodes, network, sampled_at, violation };
  const before = world.nodes[event.node] ?? unknown(event.node);
  const node = changed(before, event);
  const nodes = node === before ? world.nodes : { ...world.nodes, [event.node]: node };
  return { t: event.t, nodes, network, sampled_at, violation };
}

/**
 * The initial state of a node, before anything is known.
 *
 * @param {string} id
 * @returns {Node}
 */
function unknown(id) {
  return {
    id,
    role: "follower",
    term: 0,
    voted_for: null,
    leader: null,
    votes: [],
    first: 1,
    last: 0,
    commit: 0,
    applied: 0,
    voters: [],
    old_voters: [],
    learners: [],
    next: {},
    match: {},
    timeout_at: null,
    paused: false,
    timer_from: 0,
    unreported: ["leader", "votes", "log"],
    log: [],
    lost: [],
  };
}

/** @param {Node} node @param {TraceEvent} event @returns {Node} */
function changed(node, event) {
  if (!event.state && !event.log) return node;
  const next = { ...node, ...event.state };
  if (node.unreported.length)
    next.unreported = node.unreported.filter((part) => !(FIELD_OF[part] in (event.state ?? {})));
  if (event.state?.timeout_at !== undefined) next.timer_from = event.t;
  if (event.log) replaceEntries(next, event.log, event.t);
  if (next.last < node.last) replaceEntries(next, { from: next.last + 1, terms: [], kinds: [] }, event.t);
  if (next.log.length && next.log[0].index < next.first)
    next.log = next.log.filter((entry) => entry.index >= next.first);
  return next;
}

/**
 * Apply `change` to the log of `node`. Overwritten entries are recorded as lost.
 *
 * @param {Node} node
 * @param {LogChange} change
 * @param {number} t
 */
function replaceEntries(node, change, t) {
  const entries = entriesOf(change);
  const kept = node.log.filter((entry) => entry.index < change.from);
  const gone = node.log.slice(kept.length).filter((old) => entries[old.index - change.from]?.term !== old.term);
  const joins = !kept.length || kept[kept.length - 1].index === change.from - 1;
  node.log = [...(joins ? kept : []), ...entries].slice(-ENTRIES_KEPT);
  if (gone.length) node.lost = [...node.lost, ...gone.map((entry) => ({ ...entry, t }))].slice(-LOST_KEPT);
}

/** @param {LogChange} change @returns {Entry[]} */
function entriesOf({ from, terms, kinds, commands }) {
  return terms.map((term, row) => ({ index: from + row, term, kind: kinds[row] ?? 0, command: commands?.[row] ?? "" }));
}

/**
 * The entry of a node's log at `index`, if the page has it.
 *
 * @param {Node} node
 * @param {number} index
 * @returns {Entry | undefined}
 */
export function entryAt(node, index) {
  return node.log.length ? node.log[index - node.log[0].index] : undefined;
}

/**
 * The leader; if several nodes believe that they lead, the one with the highest term.
 *
 * @param {World} world
 * @returns {Node | undefined}
 */
export function leaderOf(world) {
  const leaders = Object.values(world.nodes).filter((node) => node.role === "leader");
  return leaders.reduce(
    (best, node) => (best && best.term >= node.term ? best : node),
    /** @type {Node | undefined} */ (undefined),
  );
}

/**
 * The members in the configuration of the node that has committed the most; empty if no node has reported one.
 *
 * @param {World} world
 */
export function membersIn(world) {
  const nodes = Object.values(world.nodes).filter((node) => node.voters.length);
  const [latest] = nodes.sort((one, other) => other.commit - one.commit || other.last - one.last);
  return latest ? [...latest.voters, ...latest.old_voters, ...latest.learners] : [];
}

/** The servers that exist at this moment. A member may not have had an event yet. @param {World} world */
export function serversIn(world) {
  const ids = new Set([...Object.keys(world.nodes), ...membersIn(world)]);
  return [...ids].filter((id) => !world.nodes[id]?.removed);
}

/**
 * The remaining time of a node's election timer, and its total. Null if no timer is running, or if its start is unknown
 * because old heartbeats are not kept.
 *
 * @param {Node} node
 * @param {number} t  The time in the cluster.
 * @returns {{left: number, whole: number} | null}
 */
export function timerOf(node, t) {
  if (node.timeout_at === null || node.paused || node.role === "down" || node.role === "leader") return null;
  const [left, whole] = [node.timeout_at - t, node.timeout_at - node.timer_from];
  return whole > 0 && left >= -whole ? { left: Math.max(left, 0), whole } : null;
}
