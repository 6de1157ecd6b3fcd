import assert from "node:assert/strict";
import { test } from "node:test";
import { timerOf } from "../../../../src/tfraft/tools/dashboard/static/model/world.js";
import {
  partInElection,
  remarkOn,
  roleOf,
  describeNode,
} from "../../../../src/tfraft/tools/dashboard/static/text/nodes.js";
import { nodeIn, layoutOf } from "../../../../src/tfraft/tools/dashboard/static/view/scene.js";
import { election, historyOf } from "./examples.js";

const PAUSE = { t: 1, node: "n2", action: "Pause", state: { paused: true }, text: "n2 is held up" };

/** What the page shows after these events; with the states that the cluster tells now, where it is the present. */
function sceneOf(events, states) {
  const world = historyOf(events).latest;
  const status = states && { nodes: Object.entries(states).map(([id, state]) => ({ id, state })) };
  return { ids: ["n1", "n2", "n3"], world, network: {}, status, present: Boolean(status) };
}

test("a node that is held up looks like nothing else, now and in the past, and does not count for a quorum", () => {
  const now = sceneOf(election(), { n1: "running", n2: "paused", n3: "running" });
  for (const scene of [now, sceneOf([...election(), PAUSE])]) {
    const node = nodeIn(scene, "n2");
    assert.equal(roleOf(node), "‖ paused");
    assert.match(describeNode(node)[0], /^Its process is paused/);
    assert.deepEqual(layoutOf(scene).running, ["n1", "n3"]);
  }
});

test("a node that goes on is what it was", () => {
  const scene = sceneOf([...election(), PAUSE], { n1: "running", n2: "running", n3: "running" });
  assert.equal(roleOf(nodeIn(scene, "n2")), "follower");
});

test("a node whose messages take longer says so", () => {
  const node = nodeIn(sceneOf(election()), "n2");
  assert.equal(remarkOn(node, "", 200), "slow: +200 ms");
  assert.equal(remarkOn(node, ""), "");
  assert.match(describeNode(node, 200)[0], /is delayed by 200 ms\.$/);
});

test("a node says how long it waits for its leader, unless it leads, is held up, or nobody knows", () => {
  const { world } = sceneOf([{ t: 1, node: "n2", action: "Look", state: { timeout_at: 1.5 } }]);
  const { n2 } = world.nodes;
  assert.deepEqual(timerOf(n2, 1.25), { left: 0.25, whole: 0.5 });
  assert.deepEqual(timerOf(n2, 1.75), { left: 0, whole: 0.5 });
  assert.equal(timerOf(n2, 9), null);
  assert.equal(timerOf({ ...n2, role: "leader" }, 1.25), null);
  assert.equal(timerOf({ ...n2, paused: true }, 1.25), null);
});

const CANDIDATE = { id: "a", role: "candidate", term: 2, votes: ["a", "b"], voters: [..."abcde"], to_elect: [3] };

test("a candidate says how many votes it has, and how many it needs", () => {
  assert.equal(partInElection(CANDIDATE, []), "2 votes, needs 3");
  assert.match(describeNode(CANDIDATE)[0], /it has 2, and needs 3\.$/);
});

test("the votes that a candidate needs are those that its core has reported", () => {
  assert.equal(partInElection({ ...CANDIDATE, to_elect: [4] }, []), "2 votes, needs 4");
  assert.equal(partInElection({ ...CANDIDATE, to_elect: undefined }, []), "2 votes");
});

test("pre-votes are not called votes", () => {
  assert.equal(partInElection({ ...CANDIDATE, role: "pre-candidate", votes: ["a"] }, []), "1 pre-vote, needs 3");
});

test("a candidate with a joint configuration needs both majorities", () => {
  assert.equal(partInElection({ ...CANDIDATE, to_elect: [2, 3] }, []), "2 votes, needs 2 old and 3 new");
});

test("a vote is shown only during the election of its own term", () => {
  const shown = [1, 2].map((term) => partInElection({ id: "b", role: "follower", term, voted_for: "c" }, [CANDIDATE]));
  assert.deepEqual(shown, ["", "voted for c"]);
});

test("nothing is said about what a student's node does not show", () => {
  const node = { ...nodeIn(sceneOf(election()), "n2"), leader: null, votes: [], unknown: ["leader", "votes"] };
  assert.doesNotMatch(describeNode(node)[0], /no leader/);
  assert.equal(partInElection({ ...node, role: "candidate" }, []), "");
  assert.match(describeNode({ ...node, role: "candidate", to_elect: [2] })[0], /it needs 2\.$/);
});
