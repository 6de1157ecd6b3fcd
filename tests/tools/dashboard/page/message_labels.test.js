import assert from "node:assert/strict";
import { test } from "node:test";
import { MessageTracker, inTransitAt } from "../../../../src/tfraft/tools/dashboard/static/model/messages.js";
import { labelOf } from "../../../../src/tfraft/tools/dashboard/static/text/messages.js";

const onItsWay = { kind: "AppendEntries", from: "s1", to: "s2", sent: { at: 0 }, arrived: null, routine: false };

test("the label of AppendEntries names the indexes of its entries", () => {
  const labels = [1, 3].map((count) => labelOf({ ...onItsWay, fields: { prev_log_index: 2, entries: { count } } }));
  assert.deepEqual(labels, ["entry 3", "entries 3–5"]);
});

/** The labels of heartbeats with these rounds of reads. */
function labelsOfRounds(rounds, marksReads) {
  const tracker = Object.assign(new MessageTracker(), { marksReads });
  return rounds.map((read_round, id) => {
    const message = { id, kind: "AppendEntries", from: "s1", to: "s2", fields: { read_round } };
    return labelOf(tracker.take({ event: { node: "s1", message }, at: id }, { nodes: {} }));
  });
}

test("only the first heartbeat of a round of reads has a label", () => {
  assert.deepEqual(labelsOfRounds([0, 1, 1, 2], true), ["", "still leader?", "", "still leader?"]);
});

test("outside the lesson on reads, their heartbeats have no label", () => {
  assert.deepEqual(labelsOfRounds([0, 1, 2], false), ["", "", ""]);
});

test("a message on a slow network is not shown as lost", () => {
  const shown = inTransitAt([onItsWay], 1.5, 1, () => 3);
  assert.deepEqual(shown, [{ message: onItsWay, part: 0.5, willArrive: true }]);
});

test("a lost heartbeat does not hide a lost entry", () => {
  const shown = inTransitAt([{ ...onItsWay, routine: true }, onItsWay], 0.5, 1);
  assert.equal(shown.at(-1).message, onItsWay);
});
