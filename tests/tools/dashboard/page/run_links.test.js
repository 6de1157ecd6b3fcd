import assert from "node:assert/strict";
import { test } from "node:test";
import { fileOf, hashOf, linkIn } from "../../../../src/tfraft/tools/dashboard/static/server/run_links.js";

test("a link names a story as readers write it, and a position", () => {
  const link = { kind: "story", name: "figure_3_7", minutes: "", at: 12.5 };
  assert.deepEqual(linkIn("#story=figure-3.7&at=12.5"), link);
});

test("a link without a position opens the beginning", () => {
  assert.equal(linkIn("#story=first-election")?.at, null);
});

test("a name that could lead to another file is no story", () => {
  assert.equal(linkIn("#story=../../secret"), null);
  assert.equal(linkIn("#bug=../../secret"), null);
});

test("the address of a tab is no story", () => {
  assert.equal(linkIn("#operate"), null);
});

for (const hash of ["#story=figure_3_7&at=2.25", "#bug=any-log-is-good-enough", "#seed=7&minutes=0.5&at=3"])
  test(`the link to the position of ${hash} is the same`, () => {
    const link = linkIn(hash);
    assert.equal(link && hashOf(link), hash);
  });

test("the file of a bug has the name of the bug", () => {
  const link = linkIn("#bug=any-log-is-good-enough&at=1");
  assert.equal(link && fileOf(link), "bugs/any-log-is-good-enough.jsonl");
});

test("the file of a seed depends on its duration", () => {
  const link = linkIn("#seed=7&minutes=0.5");
  assert.equal(link && fileOf(link), "seeds/7.jsonl?minutes=0.5");
});
