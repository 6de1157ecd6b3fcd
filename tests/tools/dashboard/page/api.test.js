import assert from "node:assert/strict";
import { test } from "node:test";

import { Refused } from "../../../../src/tfraft/tools/dashboard/static/server/api.js";

test("an error on the page does not advise an HTTP request", () => {
  const problem = { detail: "n1 is running", hint: "GET /v1/status shows the state of each node" };
  assert.equal(new Refused(problem).message, "n1 is running");
});
