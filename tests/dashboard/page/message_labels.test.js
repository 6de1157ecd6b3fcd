import assert from "node:assert/strict";
import { test } from "node:test";
import { inTransitAt } from "../../../src/tfraft/dashboard/static/model/messages.js";
import { labelOf } from "../../../src/tfraft/dashboard/static/text/messages.js";

const onItsWay = { kind: "AppendEntries", from: "s1", to: "s2", sent: { at: 0 }, arrived: null, routine: false };

test("the label of AppendEntries names the indexes of its entries", () => {
  const labels = [1, 3].map((count) => labelOf({ ...onItsWay, fields: { prev_log_index: 2, entries: { count } } }));
  assert.deepEqual(labels, ["entry 3", "entries 3–5"]);
});

test("a message on a slow network is not shown as lost", () => {
  const shown = inTransitAt([onItsWay], 1.5, 1, () => 3);
  assert.deepEqual(shown, [{ message: onItsWay, part: 0.5, willArrive: true }]);
});

test("a lost heartbeat does not hide a lost entry", () => {
  const shown = inTransitAt([{ ...onItsWay, routine: true }, onItsWay], 0.5, 1);
  assert.equal(shown.at(-1).message, onItsWay);
});
