import assert from "node:assert/strict";
import { test } from "node:test";
import { bestReach, hasQuorum } from "../../../../src/tfraft/tools/dashboard/static/model/quorum.js";
import { RoundTrips, percentile } from "../../../../src/tfraft/tools/dashboard/static/model/statistics.js";
import { TraceError, readTrace } from "../../../../src/tfraft/tools/dashboard/static/model/trace.js";
import { Refused } from "../../../../src/tfraft/tools/dashboard/static/server/api.js";
import {
  CONSEQUENCES,
  describePartition,
  faultConsequence,
} from "../../../../src/tfraft/tools/dashboard/static/text/consequences.js";
import { howToJoin } from "../../../../src/tfraft/tools/dashboard/static/view/cluster_actions.js";
import { nodeAt, ring, sides } from "../../../../src/tfraft/tools/dashboard/static/view/ring.js";
import { sectionsIn } from "../../../../src/tfraft/tools/dashboard/static/view/why.js";
import { HEADER } from "./examples.js";

const THREE = { voters: ["n1", "n2", "n3"], old_voters: [], running: ["n1", "n2", "n3"], network: {} };

test("a majority of those that run and reach each other is a quorum", () => {
  assert.equal(hasQuorum(THREE), true);
  assert.equal(hasQuorum({ ...THREE, running: ["n1", "n2"] }), true);
  assert.equal(hasQuorum({ ...THREE, running: ["n1"] }), false);
  assert.equal(hasQuorum({ ...THREE, network: { groups: [["n1"], ["n2", "n3"]] } }), true);
  assert.equal(hasQuorum({ ...THREE, network: { groups: [["n1"], ["n2"], ["n3"]] } }), false);
  assert.equal(
    hasQuorum({
      ...THREE,
      network: {
        cuts: [
          ["n1", "n2"],
          ["n1", "n3"],
        ],
      },
    }),
    true,
  );
});

test("a round trip is known once one of the two has led, and stays known", () => {
  const trips = new RoundTrips();
  const led = (/** @type {string} */ id, /** @type {number} */ answered_s, heard_s = 0.1) =>
    /** @type {any} */ ({
      nodes: [{ id, status: { peers: [{ server_id: "n2", answered_s, heard_s }] } }, { id: "n2" }],
    });
  for (const seconds of [0.003, 0.9, 0.001]) trips.take(led("n1", seconds));
  trips.take(led("n1", 0.9, 60));
  trips.take(led("n3", 0.005));
  assert.equal(trips.between("n1", "n2"), 0.003);
  assert.equal(trips.between("n3", "n2"), 0.005);
  assert.equal(trips.between("n2", "n1"), null);
});

test("a joint configuration needs a majority of the old voters and of the new ones", () => {
  const joint = { voters: ["n3", "n4", "n5"], old_voters: ["n1", "n2", "n3"], network: {} };
  assert.equal(hasQuorum({ ...joint, running: ["n3", "n4", "n5"] }), false);
  assert.equal(hasQuorum({ ...joint, running: ["n2", "n3", "n4"] }), true);
});

test("nodes that are in no group form one more together", () => {
  assert.deepEqual(bestReach({ ...THREE, network: { groups: [["n2"]] } }), ["n1", "n3"]);
});

test("what would cost the quorum says so before it is done", () => {
  const all = { quorumState: THREE, leader: "n1", node: "n1" };
  const { loses, brief } = faultConsequence(all, "down", "", "");
  assert.deepEqual([loses, brief], [false, "2 of 3 left: a quorum"]);
  const two = { ...all, quorumState: { ...THREE, running: ["n1", "n2"] } };
  for (const outage of ["down", "isolated"]) assert.equal(faultConsequence(two, outage, "", "").loses, true, outage);
  assert.equal(faultConsequence(two, "", "", "").loses, false);
  assert.equal(CONSEQUENCES.remove({ ...two, node: "n3" }).loses, false);
  assert.equal(CONSEQUENCES.remove({ ...two, node: "n1" }).loses, true);
});

test("an election is promised only if a quorum is left", () => {
  const two = { quorumState: { ...THREE, running: ["n1", "n2"] }, leader: "n1", node: "n1" };
  assert.doesNotMatch(faultConsequence(two, "down", "", "").text, /elect/);
});

test("a partition is told by its sides, and by who can go on", () => {
  assert.equal(describePartition(THREE, [["n1"], ["n2", "n3"]]), "n1 ✂ n2 n3: n2 n3 have a quorum");
  assert.match(describePartition({ ...THREE, running: ["n1", "n2"] }, [["n1"], ["n2", "n3"]]), /no side has a quorum/);
});

test("3 to 15 nodes have room beside each other, on a phone and on a desk", () => {
  for (const [width, height] of [
    [330, 280],
    [900, 480],
    [1600, 400],
  ]) {
    for (let count = 3; count <= 15; count += 1) {
      const ids = Array.from({ length: count }, (_, row) => `n${row + 1}`);
      const { places, radius } = ring(ids, width, height);
      for (const one of ids) {
        const { x, y } = places[one];
        assert.ok(
          x >= radius && x <= width - radius && y >= radius && y <= height - radius,
          `${one} of ${count} in ${width}×${height}`,
        );
        for (const other of ids)
          assert.ok(one === other || Math.hypot(x - places[other].x, y - places[other].y) > 2 * radius);
      }
    }
  }
});

test("a line through the picture parts the nodes, and one finds a node where it is drawn", () => {
  const layout = ring(["n1", "n2", "n3"], 900, 480);
  const parts = sides(layout.places, { x: 0, y: 200 }, { x: 900, y: 200 });
  assert.deepEqual(parts.map((part) => part.length).sort(), [1, 2]);
  assert.ok(parts.some((part) => part.join() === "n1"));
  assert.equal(nodeAt(layout, layout.places.n2), "n2");
  assert.equal(nodeAt(layout, { x: 450, y: 260 }), null);
});

test("one more server joins by one that answers, under a name that nobody has had", () => {
  const nodes = [
    { id: "n1", address: "here:1", status: null },
    { id: "n3", address: "there:3", status: { removed: ["n2", "n7"] } },
  ];
  assert.equal(howToJoin(nodes), "tf-raft serve --id n8 --join there:3 --data-dir DIR");
});

test("what is wrong and what to do stand apart from each other", () => {
  const said = (problem) => new Refused(problem).message;
  const hint = "stop its processes on their machines";
  assert.equal(said({ detail: "its network is not ours", hint }), `its network is not ours; ${hint}`);
  assert.equal(said({ detail: "Its network is not ours.", hint }), `Its network is not ours; ${hint}`);
  assert.equal(said({ title: "it failed", hint: "" }), "it failed");
});

test("every section that is named has its title", () => {
  assert.deepEqual(
    sectionsIn("§3.6.2 / §6.4").map(({ number }) => number),
    ["3.6.2", "6.4"],
  );
  assert.ok(sectionsIn("§3.6.2 / §6.4").every(({ idea }) => idea));
  assert.deepEqual(sectionsIn(""), []);
});

test("a trace that cannot be read is refused with a sentence", () => {
  const refused = {
    "": /empty/,
    hello: /not a trace/,
    "{}": /not a trace/,
    [JSON.stringify({ ...HEADER, version: 2 })]: /version 2/,
    [`${JSON.stringify(HEADER)}\n{\n`]: /Line 2/,
  };
  for (const [text, sentence] of Object.entries(refused)) {
    assert.throws(
      () => readTrace(text),
      (error) => error instanceof TraceError && sentence.test(error.message),
      text,
    );
  }
  assert.equal(readTrace(`${JSON.stringify(HEADER)}\n{"t":1,"action":"New","unknown":1}\n`).events.length, 1);
});

test("the last line of a trace needs no line break, but is left out if it breaks off", () => {
  const step = '{"t":1,"action":"New"}';
  const stepsWith = (end) => readTrace(`${JSON.stringify(HEADER)}\n${step}\n${end}`).events.length;
  assert.deepEqual([step, step.slice(0, -1)].map(stepsWith), [2, 1]);
});

test("a percentile is read off the buckets as they grew", () => {
  const name = "tfraft_commit_duration_seconds";
  const buckets = (...counts) =>
    Object.fromEntries(["0.001", "0.01", "+Inf"].map((bound, row) => [`${name}_bucket{le="${bound}"}`, counts[row]]));
  assert.equal(percentile(buckets(100, 100, 100), buckets(0, 0, 0), name, 0.5), 0.0005);
  assert.equal(percentile(buckets(50, 100, 100), buckets(50, 50, 50), name, 0.5).toFixed(4), "0.0055");
  assert.equal(percentile(buckets(0, 0, 9), buckets(0, 0, 0), name, 0.99), 0.01);
  assert.equal(percentile(buckets(5, 5, 5), buckets(5, 5, 5), name, 0.99), null);
  assert.equal(percentile({}, {}, name, 0.99), null);
});
