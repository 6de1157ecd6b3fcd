import assert from "node:assert/strict";
import { test } from "node:test";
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

const KEPT = { holds: true, connected: ["n2", "n3"], of: 3 };
const LOST = { holds: false, connected: ["n2"], of: 3 };

function situationWith(preview, hasQuorum = true) {
  return { hasQuorum, previews: { down: preview, isolated: preview, removed: preview }, leader: "n1", node: "n1" };
}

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

test("an action that keeps the quorum says who is left", () => {
  const { loses, brief } = faultConsequence(situationWith(KEPT), "down", "", "");
  assert.deepEqual([loses, brief], [false, "2 of 3 left: a quorum"]);
});

test("what would cost the quorum says so before it is done", () => {
  for (const outage of ["down", "isolated"]) assert.ok(faultConsequence(situationWith(LOST), outage, "", "").loses);
  assert.ok(CONSEQUENCES.remove(situationWith(LOST)).loses);
});

test("the server's verdict counts, even if the voters that are left are no majority", () => {
  const flexible = { holds: true, connected: ["n1", "n2"], of: 4 };
  assert.equal(faultConsequence(situationWith(flexible), "down", "", "").brief, "2 of 4 left: a quorum");
});

test("a quorum that is already lost needs no confirmation", () => {
  assert.equal(faultConsequence(situationWith(LOST, false), "down", "", "").loses, false);
});

test("an election is promised only if a quorum is left", () => {
  assert.doesNotMatch(faultConsequence(situationWith(LOST), "down", "", "").text, /elect/);
});

test("a partition is told by its sides, and by who can go on", () => {
  const groups = [["n1"], ["n2", "n3"]];
  assert.equal(describePartition(groups), "n1 ✂ n2 n3");
  assert.equal(describePartition(groups, KEPT), "n1 ✂ n2 n3: n2 n3 have a quorum");
  assert.equal(describePartition(groups, LOST), "n1 ✂ n2 n3: no side has a quorum");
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
