import assert from "node:assert/strict";
import { test } from "node:test";
import { LIVE } from "../../../../src/tfraft/tools/dashboard/static/model/display_time.js";
import { election, historyOf, sent } from "./examples.js";

const retry = (row) =>
  sent(1 + row / 30, 100 + row, "n1", "n3", "AppendEntries", { entries: { count: 1 } }).slice(0, 1);
const preVote = (row) => sent(1 + row / 10, 7, "n3", "n1", "PreVote");
const write = (row) => [
  {
    t: 1 + row / 100,
    node: "n1",
    action: "ClientRequest",
    state: { last: row + 2 },
    log: { from: row + 2, terms: [1], kinds: [0], commands: [`SET a ${row}`] },
    text: `n1 appends SET a ${row}`,
  },
  { t: 1 + row / 100, node: "n1", action: "AdvanceCommitIndex", state: { commit: row + 2 }, text: "committed" },
];

for (const [name, repeated] of Object.entries({
  retries: retry,
  "PreVotes that nobody grants": preVote,
  writes: write,
})) {
  test(`an election outlasts ${name}`, () => {
    const events = Array.from({ length: 5000 }, (_, row) => repeated(row)).flat();
    const history = historyOf([...election(), ...events], LIVE, 1000);
    assert.ok(history.moments.length <= 1000);
    assert.equal(history.notableEvents.moments[0].event.text, "n1 → candidate of term 1");
    assert.equal(history.tracker.messages[0].kind, "RequestVote");
    assert.ok(history.marks.marks.some(({ kind, text }) => kind === "election" && text === "n1 leader of term 1"));
    assert.deepEqual(history.world(history.moments.length - 1).nodes.n1.log.at(-1), history.latest.nodes.n1.log.at(-1));
  });
}

test("a thinned history is in the order of time, and its worlds are those of its events", () => {
  const events = Array.from({ length: 3000 }, (_, row) => write(row)).flat();
  const history = historyOf([...election(), ...events], LIVE, 1000);
  const { moments } = history;
  assert.ok(moments.every(({ at }, row) => !row || moments[row - 1].at <= at));
  const middle = moments.findIndex(({ event }) => event.t > 10);
  const { last, log } = history.world(middle).nodes.n1;
  assert.equal(log.at(-1).index, last);
  assert.ok(last > 700 && last <= 1000);
});
