import assert from "node:assert/strict";
import { test } from "node:test";
import { CommandProgress } from "../../../../src/tfraft/tools/dashboard/static/model/command_progress.js";
import { RECORDED } from "../../../../src/tfraft/tools/dashboard/static/model/display_time.js";
import { History } from "../../../../src/tfraft/tools/dashboard/static/model/history.js";

/** `node` has `count` entries of `term` from `from` on, which all look the same, and has applied up to `commit`. */
const has = (node, from, term, count, commit, role = "leader") => ({
  node,
  action: "Look",
  state: { role, term, last: from + count - 1, commit, applied: commit },
  log: { from, terms: Array(count).fill(term), kinds: Array(count).fill(0), commands: Array(count).fill("INCR k") },
});
const made = (index, term, tag = "mine") => ({ action: "CommandEntry", tag, index, term });
const answered = (index, tag = "mine") => ({ action: "CommandAnswer", tag, index });

/** The progress when the picture has shown these events, one after the other, but not the `later` ones. */
function progressAfter(events, later = []) {
  const history = new History({ source: "live", servers: [] }, RECORDED);
  [...events, ...later].forEach((event, t) => history.add({ t, ...event }));
  const progress = new CommandProgress("mine");
  events.forEach((_, t) => progress.update(history, t));
  return progress;
}
const stateOf = ({ entry, isCommitted, holders }) => [entry?.index, isCommitted, holders];

test("a write that has timed out is not taken for its repetition", () => {
  const progress = progressAfter([
    answered(undefined),
    has("n1", 1, 1, 1, 1),
    made(1, 1, "other"),
    answered(1, "other"),
  ]);
  assert.deepEqual(stateOf(progress), [undefined, false, []]);
});

test("a write without an answer is shown on the nodes that store it", () => {
  const progress = progressAfter([has("n1", 1, 1, 2, 1), has("n2", 1, 1, 1, 1, "follower"), made(2, 1)]);
  assert.deepEqual(stateOf(progress), [2, false, ["n1"]]);
});

test("a write whose entry was overwritten is not committed", () => {
  const progress = progressAfter([has("n1", 1, 1, 1, 0), made(1, 1), has("n1", 1, 2, 1, 1)]);
  assert.deepEqual(stateOf(progress), [1, false, []]);
});

test("a write that was sent again is followed to its new entry", () => {
  const progress = progressAfter([has("n3", 1, 1, 1, 0), made(1, 1), has("n1", 1, 2, 2, 2), answered(2)]);
  assert.deepEqual(stateOf(progress), [2, true, ["n1"]]);
});

test("another entry at the index of the answer is not taken for the write", () => {
  const progress = progressAfter([has("n3", 1, 1, 1, 0)], [has("n1", 1, 2, 1, 1), answered(1)]);
  assert.deepEqual(stateOf(progress), [undefined, false, []]);
});

test("a write is committed although its entry is already in a snapshot", () => {
  const snapshot = { node: "n1", action: "Look", state: { first: 2, last: 1, commit: 1, applied: 1 } };
  assert.deepEqual(stateOf(progressAfter([snapshot, answered(1)])), [1, true, ["n1"]]);
});

test("the answer to a write waits for a commit that is reported later", () => {
  assert.equal(progressAfter([has("n1", 1, 1, 1, 0), answered(1)]).mayShowAnswer, false);
});

test("the answer to a write does not wait for a leader that has crashed", () => {
  const crash = { node: "n1", action: "Crash", state: { role: "down" } };
  assert.equal(progressAfter([has("n1", 1, 1, 1, 0), answered(1), crash]).mayShowAnswer, true);
});

test("the answer to a read waits until the picture has reached it", () => {
  const events = [has("n1", 1, 1, 1, 1), answered(undefined)];
  const mayShow = [progressAfter(events.slice(0, 1), events.slice(1)), progressAfter(events)];
  assert.deepEqual(
    mayShow.map(({ mayShowAnswer }) => mayShowAnswer),
    [false, true],
  );
});

test("the nodes that store a write are in the order of their names", () => {
  const progress = progressAfter([has("n10", 1, 1, 1, 0), has("n2", 1, 1, 1, 0, "follower"), made(1, 1)]);
  assert.deepEqual(progress.holders, ["n2", "n10"]);
});
