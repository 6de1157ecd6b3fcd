/** Derives events from successive status responses, for users who may not read the event stream.
 *
 * @import {Header, NodeState, TraceEvent} from "../model/types.js"
 * @import {NodeInfo, Status} from "./status.js"
 */

/** Reports the changes between two responses of v1/status; has the same clock as an `EventStream`. */
export class StatusEvents {
  /** @type {Map<string, {role: string, looks: string}>} The last known state of each node. */
  #before = new Map();
  #begun = false;
  #startedAt = Date.now() / 1000;

  /** @param {(header: Header) => void} begin @param {(event: TraceEvent) => void} add */
  constructor(begin, add) {
    this.begin = begin;
    this.add = add;
  }

  /** Seconds since the page was opened. */
  get present() {
    return Date.now() / 1000 - this.#startedAt;
  }

  /** @param {Status} status */
  take({ name, nodes }) {
    const servers = nodes.map(({ id }) => id);
    if (!this.#begun)
      this.begin({ trace: "tf-raft", version: 1, source: "live", title: name, servers, started_at: this.#startedAt });
    this.#begun = true;
    for (const node of nodes) {
      const state = stateOf(node);
      const [before, looks] = [this.#before.get(node.id), JSON.stringify(state)];
      if (before?.looks === looks) continue;
      this.add({ t: this.present, node: node.id, state, ...newsOf(node, before?.role) });
      this.#before.set(node.id, { role: state.role, looks });
    }
  }
}

/** @param {NodeInfo} node @returns {Partial<NodeState> & {role: NodeState["role"]}} */
function stateOf({ status }) {
  if (!status) return { role: "down" };
  const { role, current_term, voted_for, leader_id, first_index, last_index, commit_index, last_applied } = status;
  return {
    role,
    term: current_term,
    voted_for,
    leader: leader_id,
    first: first_index,
    last: last_index,
    commit: commit_index,
    applied: last_applied,
    voters: Object.keys(status.voters),
    old_voters: Object.keys(status.old_voters),
    learners: Object.keys(status.learners),
    next: Object.fromEntries(status.peers.map((peer) => [peer.server_id, peer.next_index])),
    match: Object.fromEntries(status.peers.map((peer) => [peer.server_id, peer.match_index])),
  };
}

/**
 * The event to display: a new leader, or a node that stopped or returned.
 *
 * @param {NodeInfo} node
 * @param {string | undefined} before  Its previous role.
 * @returns {{action: string, text?: string}}
 */
function newsOf({ id, state, detail, status }, before) {
  if (!status) return { action: "Stop", text: `${id} ${state}${detail && `: ${detail}`}` };
  if (status.role === "leader" && before !== "leader")
    return { action: "BecomeLeader", text: `${id} is the leader of term ${status.current_term}` };
  return before === "down" ? { action: "Resume", text: `${id} answers again` } : { action: "Look" };
}
