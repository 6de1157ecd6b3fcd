/** Starts the page: follows the cluster that serves it, or plays a trace.
 *
 * @import {Header, TraceEvent} from "./model/types.js"
 * @import {Link} from "./server/run_links.js"
 */

import { LiveSession, RecordedSession } from "./model/session.js";
import { CommitRate } from "./model/statistics.js";
import { TraceError } from "./model/trace.js";
import { addressOf, contentOf } from "./server/api.js";
import { EventStream } from "./server/event_stream.js";
import { followRestart, ownerChecked } from "./server/owner.js";
import { mayFollow, permissions } from "./server/permissions.js";
import { fileOf, hashOf, linkIn, storyOf } from "./server/run_links.js";
import { StatusPoller } from "./server/status.js";
import { StatusEvents } from "./server/status_events.js";
import { showRoleBanner } from "./view/banners.js";
import { byId } from "./view/dom.js";
import { prepareHelp } from "./view/help.js";
import { OperateView } from "./view/operate.js";
import { Page, prepareTabs } from "./view/page.js";
import { listenToKeys } from "./view/shortcuts.js";
import { prepareStories } from "./view/stories.js";

/** Maximum time between two frames: after a longer pause, such as in a background tab, time continues from here. */
const LONGEST_FRAME_S = 0.25;
/** Minimum time between frames while there are only heartbeats. This saves battery. */
const CALM_FRAME_MS = 30;
/** Time between updates of the address while a story plays. Browsers limit how often it may change. */
const LINK_EVERY_MS = 1000;
/** The simulated duration of a seed if the link has none, as in src/tfraft/learn/lessons/runs.py. */
const DEFAULT_MINUTES = 0.3;
/** Chrome reads a file of over 512 MiB as "", without an error. src/tfraft/cli/commands/replay.py has the same advice. */
const NOTHING_READ =
  "The browser could read nothing from this file. A trace of over 500 MB is too large for it. " +
  "To play the first 50 MB, run these commands with the name of your trace in place of FILE " +
  "(on Windows, in Git Bash):";
const NOT_LOADED = "Check your connection, and reload this page.";
const PLAY_BEGINNING = "head -c 50000000 FILE > first-50-MB.trace\ntf-raft replay first-50-MB.trace";

class App {
  /** @type {LiveSession | null} */
  live = null;
  /** @type {RecordedSession | null} */
  opened = null;
  /** @type {StatusPoller | null} */
  poller = null;
  /** @type {EventStream | null} */
  events = null;
  /** @type {() => void} */
  onFollowed = () => {};
  /** Resolved when the page follows a cluster. @type {Promise<void>} */
  followed = new Promise((done) => (this.onFollowed = done));
  rate = new CommitRate();
  operate = new OperateView(byId("operate"), () => this.goLive());
  /** The link to the recorded run that is opened, if it has one. @type {Link | null} */
  linked = null;
  page = new Page({ refresh: () => void this.poller?.refresh(), save: () => this.save(), goLive: () => this.goLive() });
  #before = performance.now();
  /** The link whose run is loading. Whatever the reader asks for meanwhile takes its place. @type {Link | null} */
  #loading = null;
  /** The address that the page has dealt with. If the address has another link, its run has yet to open. */
  #knownHash = "";

  /** Follow the cluster that serves this page, as far as the user's role permits. */
  async follow() {
    const { role, offered, faultButtons } = await permissions(() => this.page.health.showDisconnected());
    this.page.runner.offered = offered;
    this.page.runner.faultButtons = faultButtons;
    showRoleBanner(role);
    const statusEvents = this.#listen(mayFollow(role));
    this.poller = new StatusPoller((status) => {
      statusEvents?.take(status);
      this.rate.take(status);
      this.operate.take(status);
    });
    this.onFollowed();
  }

  /** Follow a new cluster at the same address. The page without a server starts one for each lesson. */
  async followAgain() {
    this.events?.close();
    this.#listen(true);
    this.page.client.clear();
    this.page.runner.showOutcome("");
    this.page.selection = null;
    await this.poller?.refresh();
  }

  /** Start a live session. Without access to events, it needs the status, which goes to the result. @param {boolean} hasEvents */
  #listen(hasEvents) {
    /** @type {number | null} */
    let startedAt = null;
    const begin = (/** @type {Header} */ header) => {
      // Another run of the server has another token, which is only in a newly loaded page.
      if (startedAt !== null && header.started_at !== startedAt) void followRestart();
      startedAt = header.started_at;
      live.begin(header);
    };
    const add = (/** @type {TraceEvent} */ event) => live.history.add(event);
    const source = hasEvents ? (this.events = new EventStream(begin, add)) : new StatusEvents(begin, add);
    const live = (this.live = new LiveSession(source));
    return source instanceof StatusEvents ? source : null;
  }

  /**
   * Play a trace, or show an error if it is invalid.
   *
   * @param {string} text
   * @param {Link | null} [link]  The address then links to it.
   */
  open(text, link = null) {
    this.#endLoading();
    try {
      this.opened = new RecordedSession(text);
      this.linked = link;
      this.page.selection = null;
      // The closed dialog returns the focus to its button. Move it, so that the space bar plays instead of opening the
      // dialog.
      if (document.activeElement?.closest("button")) this.page.playback.play.focus();
    } catch (error) {
      if (!(error instanceof TraceError)) throw error;
      this.page.runner.showDialog("This cannot be played", error.message);
    }
  }

  /** Play the trace in a file of the user, or in the response of `tf-raft replay`. @param {File | Response} source */
  async openFile(source) {
    const text = await source.text().catch(() => null);
    if (text === null)
      return this.page.runner.showDialog("This cannot be played", "The browser cannot read it as a file.");
    const isEmpty = source instanceof File && source.size === 0;
    if (text || isEmpty) this.open(text);
    else this.page.runner.showDialog("This cannot be played", NOTHING_READ, PLAY_BEGINNING);
  }

  /** Open the run of a link at its position. @param {Link} link */
  async openLink(link) {
    this.#loading = link;
    const download = await downloadRun(link).catch(() => null);
    if (this.#loading !== link) return;
    if (!download) return this.page.runner.showDialog("The run did not load", NOT_LOADED);
    if (!download.response.ok) {
      this.#endLoading();
      return this.page.runner.showDialog(...whyNot(link, download));
    }
    this.open(download.text, link);
    if (link.at === null || !this.opened) return;
    this.opened.player.seek(link.at, this.opened.history);
    this.opened.player.playing = false;
  }

  #endLoading() {
    this.#loading = null;
    this.#knownHash = location.hash;
  }

  /** Open the run that the address links to, if any. */
  async followAddress() {
    const link = linkIn(location.hash);
    if (link) await this.openLink(link);
    else this.#endLoading();
  }

  /** Update the address, so that it links to the run that is open, at its current position. */
  link() {
    // Erasing a link whose run is still loading would open the introduction in its place.
    if (linkIn(location.hash) && location.hash !== this.#knownHash) return;
    const hash = this.opened && this.linked ? hashOf({ ...this.linked, at: this.opened.player.at }) : "";
    if (hash === location.hash || !(hash || linkIn(location.hash))) return;
    history.replaceState(null, "", hash || location.pathname + location.search);
    this.#knownHash = location.hash;
  }

  /** Return from a trace, or from the past, to the current state of the cluster. */
  goLive() {
    if (!this.live) return;
    if (this.opened) this.page.selection = null;
    this.opened = null;
    this.live.player.follow();
  }

  save() {
    const { header, moments } = (this.opened ?? this.live)?.history ?? { header: null, moments: [] };
    const text = [header, ...moments.map(({ event }) => event)].map((line) => `${JSON.stringify(line)}\n`).join("");
    const link = document.createElement("a");
    link.href = URL.createObjectURL(new Blob([text], { type: "application/jsonl" }));
    link.download = "trace.jsonl";
    link.click();
    URL.revokeObjectURL(link.href);
  }

  /** @param {number} now */
  frame(now) {
    requestAnimationFrame((next) => this.frame(next));
    const isCalm = !this.page.cluster.messages.hasTraffic;
    if (now - this.#before < (isCalm ? CALM_FRAME_MS : 0)) return;
    const session = this.opened ?? this.live;
    const seconds = Math.min((now - this.#before) / 1000, LONGEST_FRAME_S);
    this.#before = now;
    this.operate.show(this.opened !== null);
    if (session) {
      session.pass(seconds);
      const status = this.opened ? null : (this.poller?.latest ?? null);
      const isDisconnected = this.events?.isDisconnected ?? false;
      const hasEvents = Boolean(this.events) && !isDisconnected;
      const { age, hasEnded } = this.poller ?? { age: null, hasEnded: false };
      this.page.show(session, status, { age, rate: this.rate.now, isDisconnected, hasEvents, hasEnded });
    }
  }
}

/** The response for a run, and its text. Throws if the connection fails. @param {Link} link */
async function downloadRun(link) {
  const response = await fetch(addressOf(fileOf(link)));
  return { response, text: await response.text() };
}

/**
 * Why a run cannot be opened: a title, a text, and a command that shows it.
 *
 * @param {Link} link
 * @param {{response: Response, text: string}} download
 * @returns {[string, string, string?]}
 */
function whyNot({ kind, name, minutes }, { response, text: reason }) {
  if (kind === "story") return ["There is no such story", `The link asks for "${name}".`];
  // The page without a server computes runs, and says what is wrong.
  if (response.headers.get("Content-Type")?.startsWith("text/plain"))
    return [response.status === 404 ? "There is no such run" : "The run failed", reason];
  const run =
    kind === "bug" ? `museum run ${name} --script` : `simulate --seed ${name} --minutes ${minutes || DEFAULT_MINUTES}`;
  const text = "This page has no simulator. These commands show the run from a terminal:";
  return ["This run is not recorded", text, `tf-raft ${run} --trace run.trace\ntf-raft replay run.trace`];
}

/** For other scripts on the page, such as the lessons of the page without a server. */
export const app = new App();
// For tests: in Firefox, a script of WebDriver that imports this module gets a second copy.
Object.assign(window, { tfraftApp: app });
listenToKeys({ page: app.page, open: (file) => void app.openFile(file) });
prepareHelp();
prepareTabs();
prepareStories(
  (link) => void app.openLink(link),
  (file) => void app.openFile(file),
  () => app.live !== null,
  (operation) => app.page.runner.offered.has(operation),
);
requestAnimationFrame((now) => app.frame(now));
setInterval(() => app.link(), LINK_EVERY_MS);
addEventListener("hashchange", () => void app.followAddress());
void start();

async function start() {
  await ownerChecked;
  const linked = linkIn(location.hash);
  /** A story that plays until the cluster answers, if that takes some time. */
  const meanwhile = contentOf("tfraft-meanwhile");
  if (linked) await app.openLink(linked);
  else if (meanwhile) {
    const story = await storyOf(meanwhile);
    if (!linkIn(location.hash)) app.open(story ?? ""); // The reader may have followed a link by now.
  }
  const waiting = linked || app.linked ? null : app.opened;
  if (waiting) waiting.player.playing = true;
  if (contentOf("tfraft-mode") === "live") {
    await app.follow();
    if (waiting && app.opened === waiting) app.goLive();
  } else if (!linked) await app.openFile(await fetch(addressOf("v1/trace")));
}
