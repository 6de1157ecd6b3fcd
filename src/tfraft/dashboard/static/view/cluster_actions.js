/** The actions for the whole cluster.
 *
 * @import {NodeInfo, Status} from "../server/status.js"
 * @import {Scene} from "./scene.js"
 */

import { isFaulty, majority } from "../model/quorum.js";
import { change, make } from "./dom.js";
import { quorumStateOf } from "./scene.js";

/** Buttons to heal the network and to add a node, and a hint about cutting links. */
export class ClusterActionView {
  #voters = 0;
  /** @type {Status | null} */
  #status = null;

  /** @param {HTMLElement} place @param {import("./action_runner.js").ActionRunner} runner */
  constructor(place, runner) {
    this.place = place;
    this.runner = runner;
    this.heal = make(
      "button",
      {
        type: "button",
        click: () =>
          void runner.run(
            ["POST", "v1/network:heal", {}],
            "Heal",
            "All nodes reach each other again, without delays and losses, and no disk is slow.",
          ),
      },
      "Heal the network",
    );
    this.add = make("button", { type: "button", click: () => this.#add() }, "Add a node");
    this.hint = make(
      "p",
      { class: "hint" },
      "Draw a line through the picture to partition the cluster, or from node to node to cut a link. With Shift, it is slowed.",
    );
    place.prepend(make("div", { class: "buttons" }, this.heal, this.add), this.hint);
  }

  /** Add a node. If the servers are not managed by this process, show the command to start one instead. */
  #add() {
    if (this.#status && !this.#status.can_break) {
      const text = "Start a server on its own machine, with the settings of the others. It joins the cluster:";
      this.runner.showDialog("Add a node", text, howToJoin(this.#status.nodes));
      return;
    }
    const voters = this.#voters + 1;
    void this.runner.run(
      ["POST", "v1/nodes", {}],
      "Add a node",
      `It catches up as a learner, then becomes a voter: ${voters} voters, quorum ${majority(voters)}.`,
    );
  }

  /** @param {Scene} scene */
  show(scene) {
    const { status, present, network } = scene;
    change(this.place, "hidden", !status || !present);
    if (!status || !present) return;
    this.#status = status;
    this.#voters = quorumStateOf(scene).voters.length;
    this.runner.confirmsAll = !status.can_break;
    change(this.add, "hidden", !this.runner.offered.has("POST /v1/nodes"));
    change(this.heal, "disabled", !isFaulty(network));
    change(this.heal, "hidden", !status.can_break);
    change(this.hint, "hidden", !status.can_break);
  }
}

/**
 * The command that starts another server, with the next unused id.
 *
 * @param {NodeInfo[]} nodes
 */
export function howToJoin(nodes) {
  const names = nodes.flatMap(({ id, status }) => [id, ...(status?.removed ?? [])]);
  const numbers = names.map((name) => Number(/^n(\d+)$/.exec(name)?.[1] ?? 0));
  const anyone = nodes.find(({ status }) => status) ?? nodes[0];
  return `tf-raft serve --id n${Math.max(...numbers) + 1} --join ${anyone.address} --data-dir DIR`;
}
