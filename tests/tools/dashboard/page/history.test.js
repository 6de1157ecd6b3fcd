import assert from "node:assert/strict";
import { test } from "node:test";
import { LIVE } from "../../../../src/tfraft/tools/dashboard/static/model/display_time.js";
import { NOTHING, after, entryAt, leaderOf } from "../../../../src/tfraft/tools/dashboard/static/model/world.js";
import { stateOf } from "../../../../src/tfraft/tools/dashboard/static/view/logs.js";
import { election, historyOf, sent } from "./examples.js";

const append = (t, node, from, terms) => ({
  t,
  node,
  action: "ClientRequest",
  state: { last: from + terms.length - 1 },
  log: { from, terms, kinds: terms.map(() => 0) },
});

test("an event changes what it tells of, and nothing else", () => {
  const before = election().reduce(after, NOTHING);
  const world = after(before, { t: 1, node: "n2", action: "Crash", state: { role: "down" } });
  assert.equal(world.nodes.n2.role, "down");
  assert.deepEqual({ ...world.nodes.n2, role: "follower" }, before.nodes.n2);
  assert.equal(world.nodes.n1, before.nodes.n1);
  assert.equal(before.nodes.n2.role, "follower");
});

test("entries that give way to others are gone from the log, and remembered as lost", () => {
  const world = [append(1, "n1", 1, [1, 1, 2]), append(2, "n1", 2, [3])].reduce(after, NOTHING);
  assert.deepEqual(
    world.nodes.n1.log.map(({ term }) => term),
    [1, 3],
  );
  assert.deepEqual(
    world.nodes.n1.lost.map(({ index, term }) => [index, term]),
    [
      [2, 1],
      [3, 2],
    ],
  );
});

test("an entry that is told again is not lost", () => {
  const world = [append(1, "n1", 1, [1, 1]), append(2, "n1", 2, [1, 1])].reduce(after, NOTHING);
  assert.deepEqual(world.nodes.n1.lost, []);
  assert.equal(entryAt(world.nodes.n1, 3).term, 1);
});

test("what is compacted away leaves the log", () => {
  const world = [append(1, "n1", 1, [1, 1, 1]), { t: 2, node: "n1", action: "Snapshot", state: { first: 3 } }].reduce(
    after,
    NOTHING,
  );
  assert.deepEqual(
    world.nodes.n1.log.map(({ index }) => index),
    [3],
  );
  assert.equal(entryAt(world.nodes.n1, 2), undefined);
});

test("of two who believe to lead, the one of the higher term does", () => {
  const leads = (node, term) => ({ t: 1, node, action: "BecomeLeader", state: { role: "leader", term } });
  assert.equal(leaderOf([leads("n1", 1), leads("n2", 2)].reduce(after, NOTHING)).id, "n2");
  assert.equal(leaderOf(NOTHING), undefined);
});

test("the world at any moment is what all events up to it have made, in whatever order one looks", () => {
  const events = Array.from({ length: 500 }, (_, row) =>
    append(row, `n${(row % 3) + 1}`, Math.floor(row / 3) + 1, [1 + Math.floor(row / 100)]),
  );
  const history = historyOf(events);
  for (const count of [0, 500, 130, 129, 131, 64, 63, 65, 499, 1, 300]) {
    assert.deepEqual(history.world(count), events.slice(0, count).reduce(after, NOTHING), `after ${count}`);
  }
});

test("a history with a limit forgets its beginning, and still knows how things stand", () => {
  const events = Array.from({ length: 1000 }, (_, row) => ({ ...append(row, "n1", row + 1, [1]), action: "Snapshot" }));
  const history = historyOf([...election(), ...events, ...sent(1000, 9, "n1", "n2", "AppendEntries")], undefined, 400);
  assert.ok(history.moments.length <= 400);
  assert.equal(history.world(history.moments.length).nodes.n1.last, 1000);
  assert.equal(history.world(1).nodes.n1.last, history.moments[0].event.state.last);
  assert.equal(history.world(1).nodes.n2.role, "follower");
  assert.ok(history.marks.marks.every(({ at }) => at >= history.begins));
});

test("the tape tells who led when, and marks what happened", () => {
  const history = historyOf([
    ...election(),
    { t: 5, node: "n1", action: "Crash", state: { role: "down" }, text: "n1 crashes" },
  ]);
  assert.deepEqual(
    history.marks.leaderTerms.map(({ leader, term }) => [leader, term]),
    [
      [null, 0],
      ["n1", 1],
      [null, 1],
    ],
  );
  assert.deepEqual(
    history.marks.marks.map(({ kind }) => kind),
    ["election", "crash"],
  );
});

test("writes and commits have marks, as far as one could tell them apart", () => {
  const event = (t, action) => ({ t, node: "n1", action, state: { last: t } });
  const history = historyOf(
    [event(1, "ClientRequest"), event(1.01, "ClientRequest"), event(1.02, "AdvanceCommitIndex"), event(2, "Crash")],
    LIVE,
  );
  assert.deepEqual(
    history.marks.marks.map(({ kind }) => kind),
    ["write", "commit", "crash"],
  );
});

test("an entry is stored, then committed, then applied, and at last in a snapshot", () => {
  const node = { first: 2, last: 5, commit: 4, applied: 3 };
  assert.deepEqual(
    [1, 2, 3, 4, 5, 6].map((index) => stateOf(node, index)),
    ["snapshot", "applied", "applied", "committed", "stored", "missing"],
  );
});

test("what repeats itself is one headline, and heartbeats are none", () => {
  const request = (t) => ({ t, node: "n1", action: "ClientRequest", text: `n1 appends ${t}` });
  const [beat, heard] = sent(1, 7, "n1", "n2", "AppendEntries");
  const history = historyOf([
    request(1),
    request(1.1),
    beat,
    { ...heard, text: "n2 receives a heartbeat of its leader n1" },
    request(1.2),
    request(9),
  ]);
  assert.deepEqual(
    history.notableEvents.moments.map(({ event }) => event.text),
    ["n1 appends 1.2", "n1 appends 9"],
  );
});

test("that entries were overwritten stays a headline, whatever follows", () => {
  const takes = (t, from, term) => ({ ...append(t, "n2", from, [term]), action: "HandleAppendEntriesRequest" });
  const history = historyOf([
    { ...takes(1, 1, 1), text: "takes entry 1" },
    { ...takes(1.1, 1, 2), text: "drops entry 1" },
    { ...takes(1.2, 2, 2), text: "takes entry 2" },
  ]);
  assert.deepEqual(
    history.notableEvents.moments.map(({ event }) => event.text),
    ["drops entry 1", "takes entry 2"],
  );
});

test("heartbeats of long ago are forgotten first, elections last", () => {
  const beats = Array.from({ length: 3000 }, (_, row) =>
    sent(1 + row * 0.05, row + 10, "n1", "n2", "AppendEntries"),
  ).flat();
  const history = historyOf([...election(), ...beats], undefined, 1000);
  assert.ok(history.moments.length <= 1000);
  assert.equal(history.marks.leaderTerms[0].leader, null);
  assert.ok(history.moments.some(({ event }) => event.action === "BecomeLeader"));
});

test("entries after the end of a log that has shrunk are lost", () => {
  const log = { from: 1, terms: [1, 1, 1], kinds: [0, 0, 0] };
  const events = [
    { t: 0, node: "n1", action: "Look", state: { last: 3 }, log },
    { t: 1, node: "n1", action: "Look", state: { last: 1 } },
  ];
  const node = historyOf(events).latest.nodes.n1;
  assert.deepEqual(
    [entryAt(node, 1).term, entryAt(node, 2), node.lost.map(({ index }) => index)],
    [1, undefined, [2, 3]],
  );
});
