import assert from "node:assert/strict";
import { test } from "node:test";
import { readTrace } from "../../../../src/tfraft/tools/dashboard/static/model/trace.js";
import { HEADER } from "./examples.js";

const step = (fields) => ({ t: 0, action: "Look", node: "n1", ...fields });

for (const line of [null, 5, [], {}, step({ t: "0" }), step({ log: {} }), step({ state: { voters: null } })])
  test(`the line ${JSON.stringify(line)} is reported as damaged`, () => {
    const text = `${JSON.stringify(HEADER)}\n${JSON.stringify(line)}\n`;
    assert.throws(() => readTrace(text), { message: "Line 2 of the trace is damaged." });
  });
