import assert from "node:assert/strict";
import { test } from "node:test";
import { healthOf, silenceOf } from "../../../../src/tfraft/tools/dashboard/static/text/health.js";

const TWO_RUN = { voters: ["n1", "n2", "n3"], old_voters: [], running: ["n1", "n2"], network: {} };
const NOW = { leader: "n1", healthy: false, sentence: "degraded · quorum 2 of 3 · can lose 0 nodes" };

test("the first line says of the present what the cluster says of itself", () => {
  assert.deepEqual(healthOf(NOW, TWO_RUN, "n1"), { well: false, sentence: NOW.sentence });
});

test("while the picture still shows an election the first line tells of that", () => {
  assert.equal(healthOf(NOW, TWO_RUN, null).sentence, "electing · 2 of 3 run · can lose none");
});

test("of the past the page says who runs, and does not judge", () => {
  assert.equal(healthOf(null, TWO_RUN, "n1").sentence, "2 of 3 run · can lose none");
  const parted = { ...TWO_RUN, network: { groups: [["n1"]] } };
  assert.equal(healthOf(null, parted, "n1").sentence, "no quorum: 1 of 3 reach each other, 2 are needed");
});

test("where the page's own server is gone, the others of a cluster that runs by itself are named", () => {
  const nodes = ["n1", "n2"].map((id) => ({ id, address: `${id}.example:7001`, state: "running" }));
  const told = silenceOf("9 s", { can_break: false, nodes: [...nodes, { id: "n3", address: "", state: "failed" }] });
  assert.match(told, /state of 9 s ago.* n1 at n1\.example:7001, n2 at n2\.example:7001\. /);
  assert.doesNotMatch(silenceOf("9 s", { can_break: true, nodes }), /n1/);
});

test("the number of tolerated losses holds for any choice of nodes", () => {
  const losses = (voters, changes) =>
    healthOf(null, { voters, old_voters: [], running: voters, network: {}, ...changes }, "n1").sentence;
  const [three, five] = [TWO_RUN.voters, [...TWO_RUN.voters, "n4", "n5"]];
  const network = { cuts: [["n1", "n2"]] };
  assert.equal(losses(three, { network }), "3 of 3 run, but a link is cut · can lose none");
  assert.equal(losses(five, { network }), "5 of 5 run, but a link is cut · can lose 2");
  assert.equal(losses(five, { old_voters: three }), "5 of 5 run · can lose 1");
});

test("a node that is cut off from the leader is not counted as its successor", () => {
  const voters = ["n1", "n2", "n3", "n4", "n5"];
  const network = {
    cuts: [
      ["n1", "n2"],
      ["n3", "n4"],
    ],
  };
  assert.match(healthOf(null, { voters, old_voters: [], running: voters, network }, "n1").sentence, /can lose 1$/);
});

test("of a past with lost messages the page promises no tolerated loss", () => {
  const quorumState = { ...TWO_RUN, running: TWO_RUN.voters, network: { losses: { n2: 1 } } };
  assert.equal(healthOf(null, quorumState, "n1").sentence, "3 of 3 run · with injected faults");
});
