import assert from "node:assert/strict";
import { test } from "node:test";
import { CommitRate, Lag, caughtUp } from "../../../../src/tfraft/tools/dashboard/static/model/statistics.js";
import { CHARTS } from "../../../../src/tfraft/tools/dashboard/static/view/chart_definitions.js";

/** A status in which the nodes have these metrics, without their prefix. */
const statusOf = (leader, nodes) => ({
  leader,
  nodes: Object.entries(nodes).map(([id, metrics]) => ({
    id,
    metrics: Object.fromEntries(Object.entries(metrics).map(([name, value]) => [`tfraft_${name}`, value])),
  })),
});
const read = (title, ...rest) => CHARTS.find((chart) => chart.title === title).read(...rest);

test("commits are counted in commands, of which an entry may hold many", () => {
  const before = statusOf("n1", { n1: { store_commands_total: 100, commit_index: 10 } });
  const status = statusOf("n1", { n1: { store_commands_total: 1100, commit_index: 60 } });
  assert.deepEqual(read("Commits per second", status, before, 2), { commands: 500, entries: 25 });
  const rate = new CommitRate();
  rate.take(before, 1);
  assert.equal(rate.now, null);
  rate.take(status, 3);
  assert.equal(rate.now, 500);
});

test("a leader that has begun to count anew has no rate yet", () => {
  const rate = new CommitRate();
  rate.take(statusOf("n1", { n1: { store_commands_total: 100 } }), 1);
  rate.take(statusOf("n1", { n1: { store_commands_total: 5 } }), 2);
  assert.equal(rate.now, null);
});

test("a follower is as far behind in time as the leader has had more than it", () => {
  const lag = new Lag();
  lag.take(1, "n1", 100);
  lag.take(2, "n1", 100);
  lag.take(3, "n1", 200);
  lag.take(4, "n1", 300);
  assert.deepEqual(
    [300, 250, 100, 99].map((index) => lag.since(index)),
    [0, 0.5, 2, 3],
  );
  lag.take(5, "n2", 300);
  assert.equal(lag.since(100), 0);
});

test("who catches up to get a vote has a part of the leader's log, a voter only a lag", () => {
  const leader = { first_index: 101, last_index: 300, voters: { n1: "", n2: "" } };
  const part = (server_id, match_index) => caughtUp(leader, { server_id, match_index });
  assert.deepEqual(part("n4", 150), { has: 50, of: 200 });
  assert.deepEqual(part("n4", 0), { has: 0, of: 200 });
  assert.deepEqual([part("n2", 150), part("n4", 300)], [null, null]);
});

test("what Redis clients ask for is counted at each node that has a port for them, whatever the command", () => {
  const about = (get, set) => ({
    resp_connections: 1,
    'resp_commands_total{command="GET"}': get,
    'resp_commands_total{command="SET"}': set,
  });
  const before = statusOf("n1", { n1: about(0, 10), n2: {} });
  const status = statusOf("n1", { n1: about(10, 20), n2: {} });
  assert.deepEqual(read("Redis requests per second", status, before, 2), { n1: 10, n2: null });
  assert.deepEqual(read("Errors to Redis clients per second", status, before, 2), { n1: 0, n2: null });
});
