/** All parts of the page, which display the same scene.
 *
 * @import {LiveSession} from "../model/session.js"
 * @import {Status} from "../server/status.js"
 * @import {Scene, Selection} from "./scene.js"
 */

import { dividedGroups } from "../model/network.js";
import { ask } from "../server/api.js";
import { describePartition } from "../text/consequences.js";
import { RecordedSession } from "../model/session.js";
import { leaderOf, serversIn } from "../model/world.js";
import { byName } from "../text/format.js";
import { ActionRunner } from "./action_runner.js";
import { ForkBanner, PaceBanner } from "./banners.js";
import { CaptionView } from "./caption.js";
import { ClusterView } from "./cluster.js";
import { ClusterActionView } from "./cluster_actions.js";
import { CommandLineView } from "./command_line.js";
import { byId, change } from "./dom.js";
import { FeedView } from "./feed.js";
import { HealthView } from "./health.js";
import { InspectorView } from "./inspector.js";
import { LogView } from "./logs.js";
import { MoreControls } from "./more_controls.js";
import { NodeActionView } from "./node_actions.js";
import { PlaybackView } from "./playback.js";
import { TimelineView } from "./timeline.js";

const SLOW_LINK_MS = 200;

/** Creates the parts, and stores the selection. */
export class Page {
  /** @type {Selection | null} */
  selection = null;
  /** Whether a lesson operates the cluster and the playback, instead of the user. */
  isLocked = false;
  /** @type {Scene | null} */
  #scene = null;

  /** @param {{refresh: () => void, save: () => void, goLive: () => void}} app  Actions of the app. */
  constructor({ refresh, save, goLive }) {
    this.runner = new ActionRunner(byId("cluster-actions"), refresh);
    this.playback = new PlaybackView(byId("playback"), this.runner, { save, goLive });
    this.more = new MoreControls(byId("cluster-actions"), () => (this.selection = null));
    this.health = new HealthView();
    this.cluster = new ClusterView(byId("picture"), {
      link: (from, to, isSlowed) =>
        void (isSlowed
          ? this.runner.run(
              ["POST", "v1/network:slow-link", { from, to, ms: SLOW_LINK_MS }],
              `Slow ${from} – ${to}`,
              `Each message between them is delayed by ${SLOW_LINK_MS} ms.`,
            )
          : this.runner.run(
              ["POST", "v1/network:cut", { from, to, both: true }],
              `Cut ${from} – ${to}`,
              "All messages between them are lost.",
            )),
      groups: (groups) =>
        void this.runner.run(
          ["POST", "v1/network:partition", { groups: dividedGroups(this.#scene?.network ?? {}, groups) }],
          "Partition the cluster",
          describePartition(groups),
        ),
      preview: (groups) => ask("POST", "v1/network:preview", { groups }),
    });
    this.client = new CommandLineView(byId("client"), this.runner);
    /** @type {{show: (scene: Scene) => void}[]} */
    this.parts = [
      new ForkBanner(),
      new PaceBanner(this.runner),
      new CaptionView(),
      this.cluster,
      new ClusterActionView(byId("cluster-actions"), this.runner),
      this.client,
      new LogView(byId("logs")),
      new InspectorView(byId("inspector"), new NodeActionView(this.runner)),
      new FeedView(byId("feed")),
      new TimelineView(byId("playback")),
      this.playback,
    ];
  }

  /**
   * @param {RecordedSession | LiveSession} session
   * @param {Status | null} status
   * @param {import("./health.js").Connection} connection
   */
  show(session, status, connection) {
    const { history, player } = session;
    const isRecorded = session instanceof RecordedSession;
    const count = history.countAt(player.at);
    const world = history.world(count);
    const present = Boolean(status) && player.live;
    const ids = (status && present ? status.nodes.map((node) => node.id) : serversIn(world)).sort(byName);
    const network = status && present ? status.network : world.network;
    // Without a selection, the leader is shown.
    const leader = leaderOf(world);
    const selection = this.selection ?? (leader ? { kind: /** @type {const} */ ("node"), id: leader.id } : null);
    /** @type {Scene} */
    const scene = {
      history,
      player,
      count,
      world,
      ids,
      network,
      status,
      present,
      isLocked: this.isLocked,
      hasEvents: connection.hasEvents,
      hasEnded: connection.hasEnded,
      hasServer: connection.age !== null,
      t: history.timeAt(player.at),
      refusals: isRecorded ? [] : this.client.refusals,
      selection,
      select: (chosen) => (this.selection = chosen),
    };
    this.#scene = scene;
    this.more.show(scene, { isRecorded, hasSelection: this.selection !== null });
    this.health.show(scene, connection, isRecorded);
    for (const part of this.parts) part.show(scene);
  }
}

const TABS = ["teach", "operate"];

/** Set up the two tabs. The selected one is stored in the URL. */
export function prepareTabs() {
  const choose = (/** @type {string} */ tab) => {
    document.body.dataset.tab = tab;
    for (const name of TABS) change(byId(`tab-${name}`), "aria-pressed", String(name === tab));
  };
  for (const name of TABS) {
    byId(`tab-${name}`).addEventListener("click", () => {
      choose(name);
      history.replaceState(null, "", `#${name}`);
    });
  }
  const follow = () => choose(location.hash === "#operate" ? "operate" : "teach");
  addEventListener("hashchange", follow);
  follow();
}
