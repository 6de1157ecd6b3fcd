import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { commandOf, hasSeveralLines, split } from "../../../../src/tfraft/tools/dashboard/static/model/words.js";

function resultOf(line) {
  try {
    return { line, words: split(line) };
  } catch (error) {
    return { line, error: error.message.split(" Type what you mean:")[0] };
  }
}

test("a line is read as at the prompt", () => {
  const cases = JSON.parse(readFileSync(new URL("../../../cli/prompt/lines.json", import.meta.url), "utf-8"));
  for (const expected of cases) assert.deepEqual(resultOf(expected.line), expected);
});

test("only a line break between words makes several lines", () => {
  assert.deepEqual(["DEL a\nGET b", "DEL a\n", 'SET a "1\n2"'].map(hasSeveralLines), [true, false, false]);
});

test("bytes that are not UTF-8 are refused", () => {
  assert.throws(() => split('SET a "\\xff"'), /\\xff is not UTF-8/);
});

test("HSET takes pairs with colons, as at the prompt", () => {
  assert.deepEqual(commandOf(split("hset u name:Ada site:a://b none:")), "hset u name Ada site a://b none ".split(" "));
  assert.deepEqual(commandOf(split("HSET u 1:a 2:b")), ["HSET", "u", "1", "a", "2", "b"]);
  assert.deepEqual(commandOf(split("HSET u a b:c")), ["HSET", "u", "a", "b:c"]);
});

test("an ambiguous line is refused with the same lines to type as at the prompt, which are accepted", () => {
  const cases = JSON.parse(readFileSync(new URL("../../../cli/prompt/ambiguous_lines.json", import.meta.url), "utf-8"));
  for (const [line, choices] of Object.entries(cases)) {
    assert.throws(
      () => commandOf(split(line)),
      (error) => assert.deepEqual(error.message.split("\n  ").slice(1), choices) ?? true,
    );
    for (const choice of choices) commandOf(split(choice));
  }
});
