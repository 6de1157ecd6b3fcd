import assert from "node:assert/strict";
import { test } from "node:test";
import { messagesIn } from "../../../../src/tfraft/tools/dashboard/static/view/messages.js";
import { historyOf, sent } from "./examples.js";

/** How a vote request is drawn if the trace has no arrival for it, 0.9 s after it has left. */
function drawingOf({ network = {}, receiver = {}, status = { can_break: true } }) {
  const [leaves] = sent(1, 7, "n1", "n2", "RequestVote");
  const world = { nodes: { n2: { role: "follower", voters: [], ...receiver } } };
  const [drawn] = messagesIn({ history: historyOf([leaves]), player: { at: 1.9, live: true }, network, world, status });
  if (!drawn) return "not drawn";
  return drawn.willArrive ? "on its way" : "lost";
}

const CASES = [
  ["on a whole link", {}, "not drawn"],
  ["to a paused node", { receiver: { paused: true } }, "on its way"],
  ["on a cut link", { network: { cuts: [["n1", "n2"]] } }, "lost"],
  ["on a link that is cut in the other direction", { network: { cuts: [["n2", "n1"]] } }, "not drawn"],
  ["to a node that is down", { receiver: { role: "down" } }, "lost"],
  ["from a node with a fault", { network: { injected: [{ name: "lose", nodes: ["n1"], amount: 0.5 }] } }, "lost"],
  ["on a slow link", { network: { slow_links: [["n2", "n1", 3000]] } }, "on its way"],
  ["on a real network", { status: { can_break: false } }, "lost"],
  ["in a recording", { status: null }, "lost"],
];
for (const [where, scene, expected] of CASES)
  test(`a message without an arrival ${where} is ${expected}`, () => assert.equal(drawingOf(scene), expected));
