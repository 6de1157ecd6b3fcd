/** The actions for the selected node, with the effect of each.
 *
 * @import {Scene} from "./scene.js"
 * @import {Action} from "../server/actions.js"
 */

import { leaderOf } from "../model/world.js";
import { adminActions, faultActions } from "../server/actions.js";
import { arrange, change, make, singleClick, write } from "./dom.js";
import { layoutOf } from "./scene.js";

/** A button for each action, with its effect. Actions that would lose the quorum must be unlocked first. */
export class NodeActionView {
  #buttons = make("div", { class: "tiles" });
  #allowQuorumLoss = make("input", { type: "checkbox" });
  #shown = "";
  #node = "";
  /** @type {Action[]} */
  #actions = [];

  /** @param {import("./action_runner.js").ActionRunner} runner */
  constructor(runner) {
    this.runner = runner;
    this.#allowQuorumLoss.addEventListener("change", () => (this.#shown = ""));
    this.allowLabel = make(
      "label",
      { class: "allow-quorum-loss" },
      this.#allowQuorumLoss,
      " allow actions that lose the quorum",
    );
    this.element = make(
      "div",
      { class: "actions", role: "group", "aria-label": "Actions" },
      this.#buttons,
      this.allowLabel,
    );
  }

  /** @param {Scene} scene */
  show(scene) {
    const { selection, status, present, world } = scene;
    const about = selection?.kind === "node" ? status?.nodes.find((one) => one.id === selection.id) : undefined;
    change(this.element, "hidden", !about || !present);
    if (!about || !status || !present) return;
    const leader = leaderOf(world)?.id ?? null;
    const situation = {
      layout: layoutOf(scene),
      hasQuorum: status.quorum.holds,
      previews: status.previews[about.id],
      leader,
      node: about.id,
      isManual: status.is_manual,
      isLocal: status.can_break,
    };
    const { offered, faultButtons } = this.runner;
    const looks = JSON.stringify([about.state, situation, offered.size]);
    if (looks === this.#shown) return;
    this.#shown = looks;
    this.#node = about.id;
    this.#actions = [
      ...faultActions(status.can_break ? faultButtons : [], situation, about.state),
      ...adminActions(offered, situation, about.state),
    ];
    change(this.allowLabel, "hidden", !this.#actions.some(({ consequence }) => consequence.loses));
    arrange(
      this.#buttons,
      this.#actions,
      ({ name }) => name,
      ({ name }) => {
        const click = singleClick(() => this.#run(name));
        return make("button", { type: "button", "data-verb": name, click }, make("b"), make("span"));
      },
      (button, { label, consequence: { brief, text, loses } }) => {
        change(button, "disabled", loses && !this.#allowQuorumLoss.checked);
        change(button, "title", text);
        write(button.children[0], label);
        write(button.children[1], brief);
      },
    );
  }

  /** @param {string} name */
  #run(name) {
    const action = this.#actions.find((one) => one.name === name);
    if (action)
      void this.runner.run(action.request, `${action.label} ${this.#node}`, action.consequence.text, action.forever);
  }
}
