/** The picture and the logs of the replay page, stopped after one event.
 *
 * @import {Scene} from "../view/scene.js"
 * @import {Controls, Details} from "./types.js"
 */

import { RECORDED } from "../model/display_time.js";
import { History } from "../model/history.js";
import { Player } from "../model/player.js";
import { ClusterView } from "../view/cluster.js";
import { byId, change } from "../view/dom.js";
import { LogView } from "../view/logs.js";

/** The views learn their size later than their data, and the logs skip quick updates. */
const REDRAW_MS = 90;

export class DebuggerPicture {
  logs = new LogView(byId("logs"));
  #views = [new ClusterView(byId("picture"), { link() {}, groups() {}, preview: async () => undefined }), this.logs];
  /** @type {Scene | null} */
  #scene = null;

  /** @param {Controls} controls */
  constructor(controls) {
    this.controls = controls;
    setInterval(() => this.#draw(), REDRAW_MS);
  }

  /** @param {Details} details @param {string} server */
  show(details, server) {
    const history = historyOf(details);
    const player = Object.assign(new Player(false), { at: 0.5, playing: false });
    const world = history.latest;
    change(byId("logs"), "hidden", !details.servers.some(({ shows_log }) => shows_log));
    this.#scene = {
      history,
      player,
      count: history.moments.length,
      world,
      t: 0,
      ids: history.header.servers,
      network: world.network,
      status: null,
      hasServer: false,
      present: false,
      isLocked: true,
      selection: { kind: "node", id: server },
      select: (chosen) => {
        if (chosen?.kind === "message") this.controls.goTo(Number(chosen.message.fields?.sent_in));
        else if (chosen) this.controls.select(chosen.kind === "node" ? chosen.id : chosen.node);
      },
    };
    this.#draw();
  }

  #draw() {
    for (const view of this.#views) if (this.#scene) view.show(this.#scene);
  }
}

/** A history of one second, in which the messages are half way at 0.5. @param {Details} details */
function historyOf({ servers, steps, received, in_flight }) {
  const names = servers.map(({ name }) => name);
  const history = new History(
    { trace: "tf-raft", version: 1, source: "simulator", title: "", servers: names, started_at: null },
    RECORDED,
  );
  for (const step of steps) history.add(step);
  // One message for each direction of a link, or they would cover each other.
  const all = [...(received ? [received] : []), ...in_flight].filter(({ from, to }) => from !== to);
  const shown = all.filter((one) => one === all.find(({ from, to }) => from === one.from && to === one.to));
  const messages = shown.map(({ number, sent_in, ...rest }) => ({
    ...rest,
    id: number,
    own: true,
    fields: { sent_in },
  }));
  for (const message of messages) history.add({ t: 0, action: "Send", node: message.from, message });
  for (const message of messages) history.add({ t: 1, action: "Receive", node: message.to, message });
  return history;
}
