/** The picture of the cluster: nodes in a ring, and messages between them.
 *
 * @import {Scene} from "./scene.js"
 * @import {Ring} from "./ring.js"
 */

import { CutGesture } from "./cut_gesture.js";
import { change, draw, make, write } from "./dom.js";
import { LinkView } from "./links.js";
import { MessageView } from "./messages.js";
import { NodeView } from "./nodes.js";
import { ring } from "./ring.js";

const SLOW_FROM_S = 0.5;
const SAMPLED_FOR_S = 2;

/** Adapts the picture to its size, and updates its layers. */
export class ClusterView {
  #svg = draw("svg", { role: "group", "aria-label": "Nodes" });
  #size = { width: 0, height: 0 };
  /** @type {Ring} */
  ring = { radius: 0, captions: true, places: {}, middle: 0 };
  /** @type {import("./ring.js").Spare | null} */
  spare = null;
  #laidOut = "";
  #remark = make("p", { class: "remark", hidden: true });
  #title = make("p", { class: "title" });

  /**
   * @param {HTMLElement} place
   * @param {import("./cut_gesture.js").CutHandlers} cuts  Called when the user draws a line.
   */
  constructor(place, cuts) {
    place.append(this.#svg, this.#remark, this.#title);
    // In a large cluster, a link may touch a third node. Its messages then pass below that node.
    const layers = ["links", "messages", "nodes", "cut-gesture"].map((name) => draw("g", { class: name }));
    this.#svg.append(...layers);
    this.links = new LinkView(layers[0], cuts.link);
    this.messages = new MessageView(layers[1]);
    this.nodes = new NodeView(layers[2]);
    this.cutGesture = new CutGesture(this.#svg, layers[3], () => this.ring, cuts);
    new ResizeObserver(([{ contentRect }]) => (this.#size = contentRect)).observe(place);
  }

  /** @param {Scene} scene */
  show(scene) {
    const { width, height } = this.#size;
    if (!width) return;
    const layout = `${width} ${height} ${scene.ids} ${JSON.stringify(this.spare)}`;
    if (layout !== this.#laidOut) {
      this.#laidOut = layout;
      this.ring = ring(scene.ids, width, height, this.spare);
      change(this.#svg, "viewBox", `0 0 ${width} ${height}`);
    }
    this.links.show(scene, this.ring);
    this.messages.show(scene, this.ring, this.spare !== null);
    this.nodes.show(scene, this.ring);
    const { title } = scene.history.header;
    write(this.#title, title === "tf-raft" || scene.status?.kind === "fork" ? "" : title);
    this.#showRemark(scene);
    this.cutGesture.allow(scene.present && !scene.isLocked && Boolean(scene.status?.can_break));
  }

  /**
   * Show a remark if the picture is slowed down, or if messages are omitted because there are too many.
   *
   * @param {Scene} scene
   */
  #showRemark({ present, player, t, world, history }) {
    const behind = present ? player.at - history.heldS - t : 0;
    const isSampled = t - world.sampled_at < SAMPLED_FOR_S;
    change(this.#remark, "hidden", !isSampled && behind < SLOW_FROM_S);
    write(
      this.#remark,
      isSampled ? "busy: only some of the messages are shown" : `slow motion · ${behind.toFixed(0)} s behind`,
    );
  }
}
