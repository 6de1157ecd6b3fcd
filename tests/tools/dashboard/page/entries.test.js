import assert from "node:assert/strict";
import { test } from "node:test";
import { describeEntry } from "../../../../src/tfraft/tools/dashboard/static/text/entries.js";
import { historyOf } from "./examples.js";

const look = (node, state, terms) => ({
  t: 1,
  node,
  action: "Look",
  state,
  log: terms && { from: 1, terms, kinds: [] },
});
const EMPTY = ["n1", "n2", "n3"].map((node) => look(node, { last: 0 }));
const STORED = [...EMPTY, look("n1", { last: 1 }, [1]), look("n2", { last: 1 }, [1])];
const COMMITTED = [...STORED, look("n1", { commit: 1 })];
const OVERWRITTEN_ON_ONE = [...STORED, look("n2", {}, [2])];
const SNAPSHOTS = ["n1", "n2"].map((node) => look(node, { first: 2, commit: 1 }));

for (const [name, events, expected] of [
  ["before it was appended", EMPTY, /^It does not exist yet/],
  ["before the logs were recorded", [look("n1", { role: "leader" })], /^The page does not know/],
  ["that is only stored", STORED, /not known to be committed/],
  ["that is committed", COMMITTED, /^It is committed/],
  ["that snapshots have replaced", [...COMMITTED, ...SNAPSHOTS], /^It is committed/],
  ["whose commit a restarted node has forgotten", [...COMMITTED, look("n1", { commit: 0 })], /^It is committed/],
  ["that another leader may still commit", OVERWRITTEN_ON_ONE, /not known to be committed/],
  ["whose rival is committed", [...OVERWRITTEN_ON_ONE, look("n2", { commit: 1 })], /will be overwritten/],
  ["that no node has any more", [...OVERWRITTEN_ON_ONE, look("n1", {}, [2])], /overwritten everywhere/],
  ["under the snapshot of an unseen leader", [...STORED, ...SNAPSHOTS], /^The page does not know/],
])
  test(`the fate of an entry ${name}`, () => {
    const { latest, moments } = historyOf(events);
    assert.match(describeEntry(latest, moments, 1, 1)[0], expected);
  });
