import assert from "node:assert/strict";
import { test } from "node:test";
import { CommandProgress } from "../../../src/tfraft/dashboard/static/model/command_progress.js";
import { NOTHING, after } from "../../../src/tfraft/dashboard/static/model/world.js";

/** `node` has these commands of `term` from `from` on, and knows so much as committed. */
const has = (node, from, term, commands, commit) => ({
  t: 1,
  node,
  action: "HandleAppendEntriesRequest",
  state: { last: from + commands.length - 1, commit },
  log: { from, terms: commands.map(() => term), kinds: commands.map(() => 0), commands },
});
const nodesAfter = (...events) => Object.values(events.reduce(after, NOTHING).nodes);

test("a write whose entry was overwritten is followed to the one that it became when it was sent again", () => {
  const before = [has("n1", 1, 1, ["no-op"], 1), has("n3", 1, 1, ["no-op"], 1)];
  const progress = new CommandProgress(["SET", "b", "1"], nodesAfter(...before));
  const lonely = [...before, has("n3", 2, 1, ["SET b 1"], 1)];
  progress.update(nodesAfter(...lonely));
  assert.deepEqual([progress.entry.index, progress.isCommitted, progress.holders], [2, false, ["n3"]]);
  progress.update(nodesAfter(...lonely, has("n1", 2, 2, ["no-op", "SET b 1"], 3), has("n3", 2, 2, ["no-op"], 2)));
  assert.deepEqual([progress.entry.index, progress.isCommitted, progress.holders], [3, true, ["n1"]]);
});

test("of a write that is in the log twice the first one counts that is committed", () => {
  const progress = new CommandProgress(["SET", "b", "1"], []);
  progress.update(nodesAfter(has("n1", 1, 1, ["SET b 1", "SET b 1"], 1)));
  assert.deepEqual([progress.entry.index, progress.isCommitted], [1, true]);
});

test("a committed write stays so when its entry is in a snapshot", () => {
  const progress = new CommandProgress(["SET", "b", "1"], []);
  const written = has("n1", 1, 1, ["SET b 1"], 1);
  progress.update(nodesAfter(written));
  progress.update(nodesAfter(written, { t: 2, node: "n1", action: "Snapshot", state: { first: 2 } }));
  assert.deepEqual([progress.isCommitted, progress.holders], [true, ["n1"]]);
});

test("what the trace shortens is found, and what only begins alike is not", () => {
  const progress = new CommandProgress(["SET", "b", "12"], []);
  progress.update(nodesAfter(has("n1", 1, 1, ["SET b 1", "SET b…"], 0)));
  assert.equal(progress.entry.index, 2);
});

test("a write is not taken for one that said the same before it", () => {
  const before = has("n1", 1, 1, ["SET b 1", "SET b 1"], 1);
  const progress = new CommandProgress(["SET", "b", "1"], nodesAfter(before));
  progress.update(nodesAfter(before));
  assert.equal(progress.entry, null);
});

test("a write with quotes, backslashes and line breaks is found", () => {
  const progress = new CommandProgress(["SET", "C:\\tom", '{"a":1}\n'], []);
  progress.update(nodesAfter(has("n1", 1, 1, [String.raw`SET C:\tom "{\"a\":1}\n"`], 0)));
  assert.equal(progress.entry.index, 1);
});
