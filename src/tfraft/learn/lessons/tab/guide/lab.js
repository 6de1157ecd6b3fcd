/** Runs the experiments of one lesson, on a cluster of its own.
 *
 * Time stands still, except while an experiment waits for something. The picture shows important messages in slow
 * motion, so it is behind the cluster. Experiments therefore wait for the picture: no text describes what the reader
 * has not seen yet, however slow the machine is. In an exercise, the reader acts on what the picture shows, so each
 * move ends with `halt`, which lets the picture catch up.
 *
 * @import {LiveSession} from "../../model/session.js"
 * @import {Node} from "../../model/types.js"
 * @import {Scene} from "../../view/scene.js"
 * @import {Cluster} from "./cluster.js"
 * @import {Write} from "./one_write.js"
 */

import { app } from "../../app.js";
import { DELAY_S } from "../../model/player.js";
import { ask } from "../../server/api.js";
import { clusterTime, replaceCluster, setTimeRunning as setRunning } from "../tab.js";
import { TRAVEL_MS } from "./client.js";
import { agreesWith, clusterOf } from "./cluster.js";
import { isRoundAnswered } from "./one_write.js";

/** Enough slow motion for one election. With more, repeated pre-votes would delay the next experiment. */
const MAX_DELAY = { election: 3.5, write: 2.5 };
const NO_DELAY = { election: 0, write: 0 };

/** The delay of a slow follower. With the time between heartbeats, it must stay below the election timeout of 1 s. */
const SLOW_MS = 500;

/** How long a move of an exercise runs at most, with a quorum and without one. The latter exceeds an election timeout. */
const LONGEST_MOVE_S = { withQuorum: 30, without: 2.2 };

/** The time for which the picture shows a crash before an experiment goes on. */
const CRASH_SEEN_S = 0.5;

/** The cluster publishes its events within this time, but only while time runs. */
const PUBLISH_MS = 100;
const MAX_ATTEMPTS = 10;
/** The speed at which the picture catches up with a cluster that stands still. */
const CATCH_UP_RATE = 1.5;

/** The true state of the servers. @returns {Promise<import("../../server/status.js").NodeInfo[]>} */
const servers = async () => (await ask("GET", "v1/status")).nodes;

/** Replace the cluster of the page by a new one. @param {number} [nodes] @param {boolean} [isBasic] */
export async function restart(nodes, isBasic) {
  setRunning(true);
  await replaceCluster(nodes, isBasic);
  await app.followed;
  await app.followAgain();
}

export { setRunning };

export class Lab {
  /** The cluster in the latest picture of the present. */
  now = /** @type {Cluster} */ ({});
  /** Whether the reader has left the lesson. Its experiment then does not continue. */
  isClosed = false;
  /** The commands so far, each with the highest commit index at its time. @type {{command: string, after: number}[]} */
  sent = [];
  /** Called for each picture. @type {(scene: Scene) => void} */
  #look = () => {};
  /** The answer to the latest command. @type {Promise<void>} */
  #answer = Promise.resolve();
  #travelMs = TRAVEL_MS;

  /** @param {Scene} scene */
  show(scene) {
    if (scene.present) this.now = clusterOf(scene, this.now.committed ?? 0);
    this.#look(scene);
  }

  /** The latest command in the picture, and its answer if that is shown. */
  get exchange() {
    return app.page.client.latestAt(app.live?.player.at ?? 0);
  }

  /** The commands whose answers the picture does not show yet, the oldest first. */
  get waiting() {
    return app.page.client.openAt(app.live?.player.at ?? 0);
  }

  /** Start with a new cluster. @param {number} nodes @param {boolean} [isBasic] */
  async begin(nodes, isBasic) {
    await restart(nodes, isBasic);
    await this.#ifOpen();
    app.goLive();
    app.page.client.clear();
    this.now.committed = 0; // Until now, the picture showed the previous cluster.
    await this.wait(0.2);
    if (app.live) app.live.history.maxDelay = MAX_DELAY;
    await this.settle();
  }

  /** Run experiments without slow motion, because the reader has seen them before. @param {() => Promise<void>} experiments */
  async hurry(experiments) {
    const { history } = /** @type {LiveSession} */ (app.live);
    history.maxDelay = NO_DELAY;
    this.#travelMs = 0;
    await experiments();
    history.maxDelay = MAX_DELAY;
    this.#travelMs = TRAVEL_MS;
  }

  /** Wait until the picture has reached this moment, and `condition` holds. @param {(now: Cluster) => boolean} condition */
  async until(condition, seconds = 0) {
    await this.#ifOpen();
    setRunning(true);
    const due = (await clusterTime()) + seconds;
    // The header of a new cluster may arrive only later.
    const from = () => due - (app.live?.history.header.started_at ?? 0);
    // Without a running server there are no events that could show the time.
    const isSilent = (await servers()).every(({ status }) => !status);
    const isReached = () => (isSilent ? !this.now.running.length : this.now.t >= from());
    await this.seen(({ present }) => present && isReached() && condition(this.now));
  }

  /** Stop time, and wait until the picture shows the state in which the cluster has stopped. */
  async halt() {
    await this.seen(({ present }) => present);
    const { isSettled } = this.now;
    for (let attempt = 1; ; attempt += 1) {
      await this.#stopCluster();
      await this.#playToEnd();
      if (!isSettled || this.now.isSettled || attempt === MAX_ATTEMPTS) return;
      await this.rest(); // Something has begun that the picture had not reached, such as an election.
    }
  }

  /** Stop time at a moment at which the page has received all changes. */
  async #stopCluster() {
    const live = /** @type {LiveSession} */ (app.live);
    for (let attempt = 1; ; attempt += 1) {
      setRunning(false);
      const isComplete = (await servers()).every((server) => agreesWith(live.history.latest, server));
      await this.#ifOpen();
      if (isComplete || attempt === MAX_ATTEMPTS) return;
      setRunning(true);
      await new Promise((done) => setTimeout(done, attempt * PUBLISH_MS));
      await this.#ifOpen();
    }
  }

  /** Show the remaining events while the cluster stands still. */
  async #playToEnd() {
    const { history, clock } = /** @type {LiveSession} */ (app.live);
    const { heldS } = history;
    const began = performance.now();
    await this.seen(({ player, t }) => {
      const missingS = Math.max(history.ends - player.at, clock.present - t);
      if (missingS <= 0) return true;
      const playedS = (CATCH_UP_RATE * (performance.now() - began)) / 1000;
      // A tab in the background draws no pictures, and must not jump beyond the end afterwards.
      history.heldS = Math.min(heldS + playedS, history.heldS + missingS + 0.01);
      return false;
    });
  }

  /** Wait for a picture in which `condition` holds. @param {(scene: Scene) => boolean} condition */
  async seen(condition) {
    await new Promise((done) => (this.#look = (scene) => void (condition(scene) && done(undefined))));
    this.#look = () => {};
    await this.#ifOpen();
  }

  /** Let this much time pass in the cluster. @param {number} seconds */
  wait(seconds) {
    return this.until(() => true, seconds);
  }

  /** Wait until all commands are answered, and all servers that the leader reaches are up to date. */
  async settle() {
    await this.#ifOpen();
    setRunning(true);
    await this.#answer;
    await this.until((now) => now.isSettled && !this.waiting.length);
  }

  /** Like `settle`, but for any state: without a quorum, wait until the picture shows that nothing gets done. */
  async rest() {
    await this.wait(0);
    const { t, hasQuorum } = this.now;
    if (hasQuorum) {
      const isOver = () => this.now.isSettled && !this.waiting.length;
      await this.until((now) => isOver() || now.t > t + LONGEST_MOVE_S.withQuorum);
    } else {
      await this.until((now) => now.isElecting || !now.running.length || now.t > t + LONGEST_MOVE_S.without);
    }
  }

  /** Show a command on its way, and send it without waiting for its answer. @param {string} command */
  async send(command) {
    await this.#ifOpen();
    setRunning(false);
    const arrived = new Promise((done) => setTimeout(done, this.#travelMs)).then(() => this.#ifOpen());
    this.sent.push({ command, after: this.now.committed });
    this.#answer = app.page.client.send(command, { shownFirst: arrived });
    await arrived;
    setRunning(true);
  }

  /** Execute a command while the picture stands still. Returns the position of its end. @param {Write} write */
  async record({ command, slow, missedBy, isRead }) {
    const { player, history, clock } = /** @type {LiveSession} */ (app.live);
    player.seek(player.at, history);
    player.playing = false;
    if (missedBy) await this.act("start", missedBy);
    else {
      if (isRead) history.tracker.marksReads = true;
      else await this.network("slow", { node: slow, ms: SLOW_MS });
      await this.send(command);
      await this.#answer;
    }
    const hasApplied = (/** @type {Node} */ node) =>
      node.log.some((entry) => entry.command === command && entry.index <= node.applied);
    if (isRead) await this.seen(() => isRoundAnswered(history));
    else await this.seen(() => this.now.voters.every((id) => hasApplied(history.latest.nodes[id])));
    await this.network("heal");
    // Time stops only when the present has passed the end of the slow motion, so that the picture can return to it.
    const end = history.ends;
    await this.seen(() => clock.present + history.heldS - DELAY_S > end);
    setRunning(false);
    return end;
  }

  /** Return to the present after `record`. */
  async catchUp() {
    app.goLive();
    await this.settle();
    setRunning(false);
  }

  /** Send these commands one after the other, and wait for their effect. @param {...string} commands */
  async execute(...commands) {
    for (const command of commands) {
      await this.send(command);
      await this.settle();
    }
  }

  /**
   * Change the network. This takes no time, so a command that follows reaches the leader before it notices the change.
   *
   * @param {"partition" | "cut" | "slow" | "heal"} verb
   * @param {object} [body]
   */
  async network(verb, body = {}) {
    await this.#ifOpen();
    await ask("POST", `v1/network:${verb}`, body);
    await app.poller?.refresh();
  }

  /** Do the same to several servers. @param {"kill" | "stop" | "start" | "snapshot"} verb @param {...string} ids */
  async act(verb, ...ids) {
    for (const id of ids) await this.request("POST", `v1/nodes/${id}:${verb}`, {});
    // A command appears at once, so it would otherwise overtake the crash that came before it.
    if (verb === "kill") await this.until(({ nodes }) => ids.every((id) => nodes[id].role === "down"), CRASH_SEEN_S);
  }

  /** Send a request to the API. @param {import("../../server/actions.js").Request} request */
  async request(...request) {
    await this.#ifOpen();
    setRunning(true);
    await ask(...request);
    await app.poller?.refresh();
  }

  /** Wait while the page is hidden, and forever if the reader has left the lesson. */
  async #ifOpen() {
    while (document.hidden)
      await new Promise((done) => document.addEventListener("visibilitychange", done, { once: true }));
    if (this.isClosed) await new Promise(() => {});
  }
}
