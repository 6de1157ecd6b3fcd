/** Requests the status of a live cluster every second.
 *
 * @import {Network} from "../model/types.js"
 */

import { abandonRequests, ask, Refused } from "./api.js";

/**
 * @typedef {{holds: boolean, connected: string[], of: number}} Preview  The quorum after an action.
 * @typedef {{down: Preview, isolated: Preview, removed: Preview}} NodePreviews
 *
 * @typedef {object} Peer
 * @property {string} server_id
 * @property {number} match_index
 * @property {number} next_index
 * @property {number} inflight
 * @property {number | null} heard_s
 * @property {number | null} [answered_s]  The duration of its latest answer.
 * @property {number} snapshot_sent
 * @property {number} snapshot_bytes
 *
 * @typedef {object} NodeStatus  The part that the page uses; the API has more.
 * @property {import("../model/types.js").Role} role
 * @property {number} current_term
 * @property {string | null} voted_for
 * @property {string | null} leader_id
 * @property {number} first_index
 * @property {number} last_index
 * @property {number} commit_index
 * @property {number} last_applied
 * @property {number} snapshot_index
 * @property {number} snapshot_bytes
 * @property {number} snapshot_received
 * @property {Record<string, string>} voters  Addresses by server id.
 * @property {Record<string, string>} old_voters
 * @property {Record<string, string>} learners
 * @property {string[]} removed  Their ids are never reused.
 * @property {Peer[]} peers
 *
 * @typedef {object} NodeInfo
 * @property {string} id
 * @property {string} address
 * @property {string} redis
 * @property {"running" | "stopped" | "killed" | "failed" | "paused" | "starting" | "refused"} state
 * @property {string} detail
 * @property {NodeStatus | null} status
 * @property {Record<string, number>} [metrics]
 *
 * @typedef {object} Status
 * @property {string} name
 * @property {string} kind
 * @property {boolean} healthy
 * @property {string} sentence
 * @property {{have: number, need: number, of: number, holds: boolean, can_lose: number}} quorum
 * @property {string | null} leader
 * @property {number} term
 * @property {boolean} can_break
 * @property {boolean} can_fork
 * @property {Network} network
 * @property {number} pace  The speed of time for the nodes.
 * @property {boolean} has_slow_motion  Whether `pace` can be changed.
 * @property {boolean} is_manual  Whether elections start only on request.
 * @property {NodeInfo[]} nodes
 * @property {Record<string, NodePreviews>} previews  By node id.
 */

const EVERY_MS = 1000;
const TIMEOUT_MS = 5000;
/** The port has passed to another account of the machine. A newly loaded page says so. */
const OTHER_ACCOUNT = "urn:tf-raft:this-account-is-not-allowed";
const ENDED_FORK = "urn:tf-raft:this-fork-has-ended";

/** Requests the status periodically while the page is visible, and keeps the last response. */
export class StatusPoller {
  /** @type {Status | null} */
  latest = null;
  /** The time of the last response, or at which the page was shown, in milliseconds of `performance.now()`. */
  heardAt = performance.now();
  /** Whether this is the page of a fork that no longer exists. */
  hasEnded = false;

  /** @param {(status: Status) => void} onStatus */
  constructor(onStatus) {
    this.onStatus = onStatus;
    document.addEventListener("visibilitychange", () => {
      if (document.hidden) return;
      this.heardAt = performance.now(); // A hidden page does not ask, so its server has not been silent.
      void this.refresh();
    });
    void this.#poll();
  }

  /** Seconds since the last response. */
  get age() {
    return (performance.now() - this.heardAt) / 1000;
  }

  /** Request the status now, after an action. */
  async refresh() {
    try {
      const { cluster, nodes, previews } = await withTimeout(ask("GET", "v1/status"), TIMEOUT_MS);
      if (!nodes) return; // The answer of a proxy.
      this.latest = { ...cluster, nodes, previews };
      this.heardAt = performance.now();
      this.hasEnded = false;
      this.onStatus(/** @type {Status} */ (this.latest));
    } catch (error) {
      if (error instanceof Refused && error.type === OTHER_ACCOUNT) location.reload();
      if (error instanceof Refused && error.type === ENDED_FORK) this.hasEnded = true;
      // Otherwise the page displays the age of its data.
    }
  }

  async #poll() {
    for (;;) {
      if (!document.hidden) await this.refresh();
      await new Promise((done) => setTimeout(done, EVERY_MS));
    }
  }
}

/** After `ms` without a result, this fails, and so do all other requests. @template T @param {Promise<T>} promise @param {number} ms @returns {Promise<T>} */
function withTimeout(promise, ms) {
  return new Promise((done, fail) => {
    const timer = setTimeout(() => {
      abandonRequests();
      fail(new Error("no answer in time"));
    }, ms);
    promise.then(done, fail).finally(() => clearTimeout(timer));
  });
}
