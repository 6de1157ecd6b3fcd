/** The banners of a fork, of slowed time, and of a user's role.
 *
 * @import {Scene} from "./scene.js"
 */

import { addressOf } from "../server/api.js";
import { mayFollow } from "../server/permissions.js";
import { formatNumber } from "../text/format.js";
import { byId, change, make, write } from "./dom.js";

/** Links to the original cluster; hidden if this one is not a fork. */
export class ForkBanner {
  #place = byId("origin");
  #words = make("span", {});

  constructor() {
    this.#place.append(this.#words, make("a", { href: addressOf("../../") }, "Back to the original"));
  }

  /** @param {Scene} scene */
  show({ status }) {
    if (status?.kind !== "fork") return;
    change(this.#place, "hidden", null);
    write(this.#words, `This is ${status.name}. Changes here do not affect the original.`);
  }
}

/** Says that time is slowed. The speed belongs to the cluster, so it outlasts the page that has set it. */
export class PaceBanner {
  #place = byId("pace");
  #words = make("span", {});

  /** @param {import("./action_runner.js").ActionRunner} runner */
  constructor(runner) {
    const click = () =>
      void runner.run(["POST", "v1/time:pace", { rate: 1 }], "Normal speed", "Time is no longer slowed.");
    this.#place.append(this.#words, make("button", { type: "button", click }, "Normal speed"));
  }

  /** @param {Scene} scene */
  show({ status, present, hasEnded }) {
    const pace = status && present && !hasEnded ? status.pace : 1;
    change(this.#place, "hidden", pace === 1);
    write(this.#words, `Time is slowed to ${formatNumber(pace)}× for all nodes, so a command may time out.`);
  }
}

/** Tell users with this role what they cannot see, and hide it. @param {string | null} role */
export function showRoleBanner(role) {
  change(document.body, "data-role", mayFollow(role) ? null : role);
  change(byId("role"), "hidden", mayFollow(role));
  write(
    byId("role"),
    `Your role is ${role}: you see the status of the servers. Logs and messages contain data, and need the role admin.`,
  );
}
