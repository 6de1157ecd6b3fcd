/** The health of the cluster in one line.
 *
 * @import {Layout} from "../view/scene.js"
 * @import {Violation} from "../model/types.js"
 * @import {Status} from "../server/status.js"
 */

import { areLinked, isFaulty } from "../model/network.js";

/**
 * The cluster's own status, if the picture shows the same leader. If the picture shows another moment (the past, a
 * recording, or an election in slow motion), the line says who runs in it. Only the cluster itself decides whether
 * it is healthy, has a quorum, or can lose a node.
 *
 * @param {Status | null} now  Null if the page does not show the present.
 * @param {Layout} layout  As shown in the picture.
 * @param {string | null} leader  The leader in the picture.
 * @param {Violation | null} [violation]  The rule broken by then in a simulation.
 * @returns {{well: boolean, sentence: string}}
 */
export function healthOf(now, layout, leader, violation = null) {
  if (violation)
    return { well: false, sentence: violation.node ? `${violation.node} violates a rule` : "a rule is violated" };
  if (now && now.leader === leader) return { well: now.healthy, sentence: now.sentence };
  const { voters, running, network } = layout;
  const well = leader !== null && voters.every((id) => running.includes(id)) && !isFaulty(network);
  return { well, sentence: inPicture(layout) };
}

/** @param {Layout} layout */
function inPicture({ voters, running, network }) {
  if (!voters.length) return "no cluster yet";
  const up = voters.filter((id) => running.includes(id));
  const count = `${up.length} of ${voters.length} run`;
  const cut = up.flatMap((one, row) => up.slice(0, row).filter((other) => !areLinked(network, one, other))).length;
  if (cut) return `${count}, but ${cut === 1 ? "a link is" : `${cut} links are`} cut`;
  return isFaulty({ ...network, groups: [], cuts: [] }) ? `${count} · with injected faults` : count;
}

/**
 * The message while the server of this page does not answer. Other servers of the cluster may still run, but the
 * addresses of their pages are unknown.
 *
 * @param {string} age  The age of the page's data.
 * @param {Status | null} status  The last known status.
 */
export function silenceOf(age, status) {
  const text = `The server does not answer. This is the state of ${age} ago. The page is disconnected, and keeps trying.`;
  const others = status?.can_break === false ? status.nodes.filter(({ state }) => state === "running") : [];
  if (others.length < 2) return text;
  const places = others.map(({ id, address }) => `${id} at ${address}`).join(", ");
  return `${text} The cluster may still be running: ${places}. Each server has its own page, whose address is in its log.`;
}
