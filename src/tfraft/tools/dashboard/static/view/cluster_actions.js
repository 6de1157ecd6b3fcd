/** The actions for the whole cluster.
 *
 * @import {NodeInfo, Status} from "../server/status.js"
 * @import {Action} from "../server/actions.js"
 * @import {Scene} from "./scene.js"
 */

import { isFaulty } from "../model/network.js";
import { leaderOf } from "../model/world.js";
import { faultActions } from "../server/actions.js";
import { arrange, change, make, singleClick } from "./dom.js";
import { layoutOf } from "./scene.js";

const LEADER_FAULTS = ["kill", "partition"];
const REMEDIES = ["start", "resume"];

/** Buttons for two faults of the leader, to undo faults and to add a node, and a hint about cutting links. */
export class ClusterActionView {
  #faults = make("div", { class: "faults" });
  /** The action of each button in `#faults` by label; undefined while it is not possible. @type {Map<string, Action | undefined>} */
  #actions = new Map();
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
        click: singleClick(() =>
          runner.run(
            ["POST", "v1/network:heal", {}],
            "Heal",
            "All nodes reach each other again, without delays and losses, and no disk is slow.",
          ),
        ),
      },
      "Heal the network",
    );
    this.add = make("button", { type: "button", class: "add", click: singleClick(() => this.#add()) }, "Add a node");
    this.hint = make("p", { class: "hint" }, "Click a node for details, or draw a line to cut the network.");
    place.prepend(make("div", { class: "buttons" }, this.#faults, this.heal, this.add), this.hint);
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
      `It catches up as a learner, then becomes one of ${voters} voters.`,
    );
  }

  /** @param {Scene} scene */
  show(scene) {
    const { status, present, network } = scene;
    change(this.place, "hidden", !status || !present);
    if (!status || !present) return;
    this.#status = status;
    this.#voters = layoutOf(scene).voters.length;
    this.runner.confirmsAll = !status.can_break;
    change(this.add, "hidden", !this.runner.offered.has("POST /v1/nodes"));
    change(this.heal, "disabled", !isFaulty(network));
    change(this.heal, "hidden", !status.can_break);
    change(this.hint, "hidden", !status.can_break);
    this.#showFaults(scene, status);
  }

  /** @param {Scene} scene @param {Status} status */
  #showFaults(scene, { can_break, is_manual, leader, nodes, previews, quorum }) {
    const buttons = can_break ? this.runner.faultButtons : [];
    const common = { layout: layoutOf(scene), hasQuorum: quorum.holds, leader, isManual: is_manual };
    const situationOf = (/** @type {string} */ node) => ({ ...common, node, previews: previews[node] });
    // The picture is in slow motion, so it may still show an earlier leader.
    const target = nodes.find(({ id }) => id === leader && id === leaderOf(scene.world)?.id);
    this.#actions.clear();
    for (const button of buttons.filter(({ name }) => LEADER_FAULTS.includes(name))) {
      const action = target && faultActions([button], situationOf(target.id), target.state)[0];
      this.#actions.set(`${button.label} the leader`, action);
    }
    const remedies = buttons.filter(({ name }) => REMEDIES.includes(name));
    for (const { id, state } of nodes) {
      const [action] = faultActions(remedies, situationOf(id), state);
      if (action) this.#actions.set(`${action.label} ${id}`, action);
    }
    arrange(
      this.#faults,
      this.#actions,
      ([label]) => label,
      ([label]) => make("button", { type: "button", click: singleClick(() => this.#run(label)) }, label),
      (button, [, action]) => {
        change(button, "disabled", !action);
        change(button, "title", action?.consequence.text ?? "There is no leader now.");
      },
    );
  }

  /** @param {string} label */
  #run(label) {
    const action = this.#actions.get(label);
    if (action) void this.runner.run(action.request, label, action.consequence.text, action.consequence.loses);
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
