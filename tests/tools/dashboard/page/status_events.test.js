import assert from "node:assert/strict";
import { test } from "node:test";
import { StatusEvents } from "../../../../src/tfraft/tools/dashboard/static/server/status_events.js";
import { historyOf } from "./examples.js";

const VOTERS = { n1: "", n2: "" };

/** How a node stands that answers. */
function nodeInfo(id, role, leader, more = {}) {
  const status = { role, current_term: 3, leader_id: leader, voters: VOTERS, old_voters: {}, learners: {}, peers: [] };
  return { id, state: "running", detail: "", status: { ...status, commit_index: 7, ...more } };
}

/** The headers and events that these answers to v1/status become. */
function seen(...answers) {
  const [headers, events] = [[], []];
  const stream = new StatusEvents(
    (header) => headers.push(header),
    (event) => events.push(event),
  );
  for (const nodes of answers) stream.take({ name: "demo", nodes });
  return { headers, events };
}

test("who may not follow the steps sees by the status how each server stands", () => {
  const { headers, events } = seen([nodeInfo("n1", "leader", "n1"), nodeInfo("n2", "follower", "n1")]);
  assert.deepEqual(headers[0].servers, ["n1", "n2"]);
  const { nodes } = historyOf(events).latest;
  assert.deepEqual([nodes.n1.role, nodes.n2.role, nodes.n2.leader], ["leader", "follower", "n1"]);
  assert.deepEqual([nodes.n1.term, nodes.n1.commit, nodes.n1.voters], [3, 7, ["n1", "n2"]]);
});

test("a glance tells only what has changed, and names who leads, is gone, and is back", () => {
  const [leader, follower] = [nodeInfo("n1", "leader", "n1"), nodeInfo("n2", "follower", "n1")];
  const gone = { id: "n2", state: "failed", detail: "no answer at there:2", status: null };
  const { headers, events } = seen([leader, follower], [leader, follower], [leader, gone], [leader, follower]);
  assert.equal(headers.length, 1);
  assert.deepEqual(
    events.map(({ node, text }) => [node, text]),
    [
      ["n1", "n1 is the leader of term 3"],
      ["n2", undefined],
      ["n2", "n2 failed: no answer at there:2"],
      ["n2", "n2 answers again"],
    ],
  );
});
