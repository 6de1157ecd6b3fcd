import assert from "node:assert/strict";
import { test } from "node:test";
import { healthOf, silenceOf } from "../../../../src/tfraft/tools/dashboard/static/text/health.js";

const TWO_RUN = { voters: ["n1", "n2", "n3"], running: ["n1", "n2"], network: {} };
const NOW = { leader: "n1", healthy: false, sentence: "degraded · quorum 2 of 3 · can lose 0 nodes" };

test("the first line says of the present what the cluster says of itself", () => {
  assert.deepEqual(healthOf(NOW, TWO_RUN, "n1"), { well: false, sentence: NOW.sentence });
});

test("while the picture still shows an election the first line tells of that", () => {
  assert.equal(healthOf(NOW, TWO_RUN, null).sentence, "2 of 3 run");
});

test("of the past the page says who runs, and does not judge", () => {
  assert.equal(healthOf(null, TWO_RUN, "n1").sentence, "2 of 3 run");
  const parted = { ...TWO_RUN, network: { groups: [["n1"]] } };
  assert.equal(healthOf(null, parted, "n1").sentence, "2 of 3 run, but a link is cut");
});

test("where the page's own server is gone, the others of a cluster that runs by itself are named", () => {
  const nodes = ["n1", "n2"].map((id) => ({ id, address: `${id}.example:7001`, state: "running" }));
  const told = silenceOf("9 s", { can_break: false, nodes: [...nodes, { id: "n3", address: "", state: "failed" }] });
  assert.match(told, /state of 9 s ago.* n1 at n1\.example:7001, n2 at n2\.example:7001\. /);
  assert.doesNotMatch(silenceOf("9 s", { can_break: true, nodes }), /n1/);
});

test("of a past with lost messages the page says that faults were injected", () => {
  const layout = { ...TWO_RUN, running: TWO_RUN.voters, network: { losses: { n2: 1 } } };
  assert.equal(healthOf(null, layout, "n1").sentence, "3 of 3 run · with injected faults");
});
