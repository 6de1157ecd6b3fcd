/** The banners of a fork, and of a user's role.
 *
 * @import {Scene} from "./scene.js"
 */

import { addressOf } from "../server/api.js";
import { mayFollow } from "../server/permissions.js";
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

/** Tell users with this role what they cannot see, and hide it. @param {string | null} role */
export function showRoleBanner(role) {
  change(document.body, "data-role", mayFollow(role) ? null : role);
  change(byId("role"), "hidden", mayFollow(role));
  write(
    byId("role"),
    `Your role is ${role}: you see the status of the servers. Logs and messages contain data, and need the role admin.`,
  );
}
