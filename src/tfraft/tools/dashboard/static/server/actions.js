/** The actions on a node: those that are available, and the request and the consequence of each.
 *
 * @import {Consequence, Situation} from "../text/consequences.js"
 */

import { dividedGroups } from "../model/network.js";
import { CONSEQUENCES, faultConsequence } from "../text/consequences.js";

/**
 * @typedef {[method: string, path: string, body?: unknown]} Request  The path is relative to the page.
 *
 * @typedef {object} Action
 * @property {string} name
 * @property {string} label
 * @property {Request} request
 * @property {Consequence} consequence
 * @property {boolean} [forever]  Whether it cannot be undone, and needs a confirmation.
 *
 * @typedef {object} FaultButton  The `x-button` of an operation in /openapi.json: see `Button` in clusters/faults.py.
 * @property {string} path  That of the operation.
 * @property {string} name
 * @property {string} label
 * @property {string} hint
 * @property {string} tooltip
 * @property {string} leader_hint
 * @property {string} leader_tooltip
 * @property {"" | "down" | "isolated"} outage
 * @property {string[]} states
 * @property {object | null} body
 */

/**
 * The faults that the server offers for a node in this state.
 *
 * @param {FaultButton[]} buttons
 * @param {Situation} situation
 * @param {string} state
 * @returns {Action[]}
 */
export function faultActions(buttons, situation, state) {
  const { node, leader, layout } = situation;
  const others = layout.voters.filter((id) => id !== node);
  const isolated = dividedGroups(layout.network, [[node]]);
  const actionOf = (/** @type {FaultButton} */ button, other = "") => {
    const fill = (/** @type {string} */ text) =>
      text.replace(/\{(node|other)\}/g, (_, name) => (name === "node" ? node : other));
    const body = JSON.parse(JSON.stringify(button.body ?? {}), (_, value) =>
      value === "{isolated}" ? isolated : typeof value === "string" ? fill(value) : value,
    );
    const hint = (node === leader && button.leader_hint) || button.hint;
    const tooltip = (node === leader && button.leader_tooltip) || button.tooltip;
    return {
      name: `${button.name} ${other}`.trim(),
      label: fill(button.label),
      request: /** @type {Request} */ (["POST", button.path.slice(1).replace("{id}", encodeURIComponent(node)), body]),
      consequence: faultConsequence(situation, button.outage, fill(hint), fill(tooltip)),
    };
  };
  return buttons
    .filter(({ states }) => states.includes(state))
    .flatMap((button) =>
      JSON.stringify(button.body).includes("{other}") ? others.map((id) => actionOf(button, id)) : [actionOf(button)],
    );
}

/**
 * The actions that administer a node in this state, as far as the server permits them.
 *
 * @param {Set<string>} offered
 * @param {Situation} situation
 * @param {string} state
 * @returns {Action[]}
 */
export function adminActions(offered, situation, state) {
  const { node, leader } = situation;
  const path = `v1/nodes/${encodeURIComponent(node)}`;
  /** @type {Omit<Action, "consequence">[]} */
  const actions = [];
  if (state === "running" && node !== leader && situation.isManual)
    actions.push({ name: "timeout", label: "Time out", request: ["POST", `${path}:timeout`, {}] });
  if (state === "running" && node !== leader && offered.has("POST /v1/leader:transfer"))
    actions.push({ name: "transfer", label: "Make leader", request: ["POST", "v1/leader:transfer", { to: node }] });
  if (state === "running" && offered.has("POST /v1/nodes/{id}:snapshot"))
    actions.push({ name: "snapshot", label: "Snapshot", request: ["POST", `${path}:snapshot`, {}] });
  if (offered.has("DELETE /v1/nodes/{id}"))
    actions.push({ name: "remove", label: "Remove", request: ["DELETE", path], forever: true });
  return actions.map((action) => ({ ...action, consequence: CONSEQUENCES[action.name](situation) }));
}
