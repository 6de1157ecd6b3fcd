/** The health of the cluster in one line.
 *
 * @import {QuorumState} from "../model/quorum.js"
 * @import {Violation} from "../model/types.js"
 * @import {Status} from "../server/status.js"
 */

import { areLinked, bestReach, hasQuorum, isFaulty, majority, toleratedLosses } from "../model/quorum.js";

/**
 * The cluster's own status, if the picture shows the same leader. If the picture shows another moment (the past, a
 * recording, or an election in slow motion), the line describes that. Only the cluster itself decides whether it is
 * healthy.
 *
 * @param {Status | null} now  Null if the page does not show the present.
 * @param {QuorumState} quorumState  As shown in the picture.
 * @param {string | null} leader  The leader in the picture.
 * @param {Violation | null} [violation]  The rule broken by then in a simulation.
 * @returns {{well: boolean, sentence: string}}
 */
export function healthOf(now, quorumState, leader, violation = null) {
  if (violation)
    return { well: false, sentence: violation.node ? `${violation.node} violates a rule` : "a rule is violated" };
  if (now && now.leader === leader) return { well: now.healthy, sentence: now.sentence };
  return { well: hasQuorum(quorumState) && leader !== null, sentence: inPicture(quorumState, leader) };
}

/** @param {QuorumState} quorumState @param {string | null} leader */
function inPicture(quorumState, leader) {
  const { voters, running, network } = quorumState;
  if (!voters.length) return "no cluster yet";
  const reached = bestReach(quorumState).filter((id) => voters.includes(id)).length;
  const areUp = voters.filter((id) => running.includes(id)).length === reached;
  const who = `${reached} of ${voters.length} ${areUp ? "run" : "reach each other"}`;
  if (!hasQuorum(quorumState)) return `no quorum: ${who}, ${majority(voters.length)} are needed`;
  const isCut = areUp && running.some((one) => running.some((other) => !areLinked(network, one, other)));
  const state = `${leader ? "" : "electing · "}${who}${isCut ? ", but a link is cut" : ""}`;
  // What delays and lost messages allow depends on the election timeout, which a trace does not have.
  if (isFaulty({ ...network, groups: [], cuts: [] })) return `${state} · with injected faults`;
  return `${state} · can lose ${toleratedLosses(quorumState, leader) || "none"}`;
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
