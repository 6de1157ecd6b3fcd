import assert from "node:assert/strict";
import { test } from "node:test";
import { faultActions } from "../../../../src/tfraft/tools/dashboard/static/server/actions.js";

const ALL = ["n1", "n2", "n3"];
const LOST = { holds: false, connected: ["n3"], of: 3 };
const LAYOUT = { voters: ALL, running: ALL, network: {} };
const SITUATION = { layout: LAYOUT, hasQuorum: true, previews: { isolated: LOST }, leader: "n1", node: "n2" };
const PLAIN = { path: "/v1/x", name: "x", label: "X", hint: "", tooltip: "", states: ["running"], body: null };

const actionsOf = (changes, node = "n2") => faultActions([{ ...PLAIN, ...changes }], { ...SITUATION, node }, "running");

test("the request of a fault names the selected node", () => {
  const [{ request }] = actionsOf({ path: "/v1/nodes/{id}:x", body: { groups: "{isolated}" } });
  assert.deepEqual(request, ["POST", "v1/nodes/n2:x", { groups: [["n2"]] }]);
});

test("isolating a second node keeps the first isolated, and says that the quorum is lost", () => {
  const layout = { ...SITUATION.layout, network: { groups: [["n1"], ["n2", "n3"]] } };
  const button = { ...PLAIN, outage: "isolated", body: { groups: "{isolated}" } };
  const [{ request, consequence }] = faultActions([button], { ...SITUATION, layout }, "running");
  assert.deepEqual([request[2].groups, consequence.loses], [[["n1"], ["n3"], ["n2"]], true]);
});

test("a fault of a link has a button for each other node", () => {
  const actions = actionsOf({ label: "To {other}", body: { from: "{node}", to: "{other}" } });
  assert.deepEqual(
    actions.map(({ label, request }) => [label, request[2]]),
    [
      ["To n1", { from: "n2", to: "n1" }],
      ["To n3", { from: "n2", to: "n3" }],
    ],
  );
});

test("the leader has its own hint, if there is one", () => {
  const hints = ["n1", "n2"].map((node) => actionsOf({ hint: "a", leader_hint: "b" }, node)[0].consequence.brief);
  assert.deepEqual(hints, ["b", "a"]);
});

test("a fault is not offered for a node in another state", () => {
  assert.deepEqual(actionsOf({ states: ["paused"] }), []);
});
