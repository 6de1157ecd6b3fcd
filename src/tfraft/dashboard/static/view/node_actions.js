/** The actions for the selected node, with the effect of each.
 *
 * @import {Scene} from "./scene.js"
 * @import {Action} from "../server/actions.js"
 * @import {Situation} from "../text/consequences.js"
 */

import { leaderOf } from "../model/world.js";
import { ACTIONS, BREAKING, isOffered } from "../server/actions.js";
import { CONSEQUENCES } from "../text/consequences.js";
import { arrange, change, make, write } from "./dom.js";
import { quorumStateOf } from "./scene.js";

/** A button for each action, with its effect. Actions that would lose the quorum must be unlocked first. */
export class NodeActionView {
  #buttons = make("div", { class: "tiles" });
  #allowQuorumLoss = make("input", { type: "checkbox" });
  #shown = "";
  /** @type {Situation | null} */
  #situation = null;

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
    this.#situation = { quorumState: quorumStateOf(scene), leader, node: about.id };
    const looks = JSON.stringify([about.id, about.state, this.#situation, status.can_break, this.runner.offered.size]);
    if (looks === this.#shown) return;
    this.#shown = looks;
    const fitting = ACTIONS.filter(
      (action) =>
        action.fits(about.state, leader === about.id) &&
        isOffered(action, this.runner.offered) &&
        (status.can_break || !BREAKING.has(action.verb)),
    );
    const told = fitting.map((action) => ({
      action,
      ...CONSEQUENCES[action.verb](/** @type {Situation} */ (this.#situation)),
    }));
    change(this.allowLabel, "hidden", !told.some(({ loses }) => loses));
    arrange(
      this.#buttons,
      told,
      ({ action }) => action.verb,
      ({ action }) => this.#created(action),
      (button, { brief, text, loses }) => {
        change(button, "disabled", loses && !this.#allowQuorumLoss.checked);
        change(button, "title", text);
        write(button.children[1], brief);
      },
    );
  }

  /** @param {Action} action */
  #created(action) {
    const act = () => {
      if (!this.#situation) return;
      const { node, quorumState } = this.#situation;
      const others = quorumState.voters.filter((id) => id !== node);
      const { text } = CONSEQUENCES[action.verb](this.#situation);
      void this.runner.run(action.request(node, others), `${action.label} ${node}`, text, action.forever);
    };
    return make(
      "button",
      { type: "button", "data-verb": action.verb, click: act },
      make("b", {}, action.label),
      make("span", {}),
    );
  }
}
