import assert from "node:assert/strict";
import { readFileSync, readdirSync } from "node:fs";
import { test } from "node:test";
import { LIVE } from "../../../../src/tfraft/tools/dashboard/static/model/display_time.js";
import { inTransitAt } from "../../../../src/tfraft/tools/dashboard/static/model/messages.js";
import { RecordedSession } from "../../../../src/tfraft/tools/dashboard/static/model/session.js";
import { election, historyOf, sent } from "./examples.js";
import { PictureOracle } from "./picture_oracle.js";

const STORIES = new URL("../../../../src/tfraft/tools/dashboard/static/stories/", import.meta.url);
const FRAME_S = 1 / 30;

/** The faults of the picture if `history` is played from its beginning at this speed. */
function faultsOf(history, rate = 1) {
  const oracle = new PictureOracle(history, history.maxDelay === LIVE);
  for (let at = history.begins; at < history.ends + 2; at += FRAME_S)
    oracle.watch(at, inTransitAt(history.tracker.messages, at, rate));
  return oracle.faults();
}

for (const name of readdirSync(STORIES).filter((name) => name.endsWith(".jsonl")))
  test(`the story ${name} shows only what its trace has, at any speed`, () => {
    const { history } = new RecordedSession(readFileSync(new URL(name, STORIES), "utf8"));
    for (const rate of [0.25, 1, 4]) assert.deepEqual(faultsOf(history, rate), [], `at the speed ${rate}`);
  });

/** The events of a write at `t`, up to the heartbeat that brings its commit to n2. */
function write(t, index) {
  const entry = { state: { last: index }, log: { from: index, terms: [1], kinds: [0], commands: ["SET a 1"] } };
  const [append, stored] = sent(t, 10 * index, "n1", "n2", "AppendEntries", { entries: { count: 1 } });
  const [reply, counted] = sent(t + 0.001, 10 * index + 1, "n2", "n1", "AppendEntriesReply", { match_index: index });
  const [heartbeat, heard] = sent(t + 0.01, 10 * index + 2, "n1", "n2", "AppendEntries");
  return [
    { t, node: "n1", action: "ClientRequest", ...entry },
    append,
    { ...stored, ...entry },
    reply,
    { ...counted, state: { match: { n2: index, n3: 0 } } },
    { t: t + 0.002, node: "n1", action: "AdvanceCommitIndex", state: { commit: index } },
    heartbeat,
    { ...heard, state: { commit: index } },
  ];
}

for (const everyS of [0.05, 0.3, 0.5, 1, 2])
  test(`with a write every ${everyS} s, a live picture skips only where it may, and stays at most 3.1 s behind`, () => {
    const writes = Array.from({ length: 100 }, (_, row) => write(20 + row * everyS, row + 2)).flat();
    const history = historyOf([...election(), ...writes], LIVE);
    const behind = history.moments.slice(-writes.length).map(({ at, event }) => at - event.t);
    assert.ok(Math.max(...behind) <= 3.1, `${Math.max(...behind)} s`);
    assert.deepEqual(faultsOf(history), []);
  });

test("a new term waits for its request, although a heartbeat of that term is on its way, too", () => {
  const [asks, asked] = sent(1, 1, "n1", "n2", "RequestVote");
  const [heartbeat] = sent(1.01, 2, "n3", "n2", "AppendEntries");
  const term = { t: 1.02, node: "n2", action: "UpdateTerm", state: { term: 1 } };
  assert.deepEqual(faultsOf(historyOf([asks, heartbeat, term, { ...asked, t: 1.02 }])), []);
});

test("the oracle objects to a picture without slow motion", () => {
  assert.deepEqual(faultsOf(historyOf(write(20, 2), { election: 0, write: 0 })), [
    "20.0001: n2 shows a new last, log before the AppendEntries from n1 to n2 arrives",
    "20.0011: n1 shows a new match before the AppendEntriesReply from n2 to n1 arrives",
    "20.0101: n2 shows a new commit before the AppendEntries from n1 to n2 arrives",
  ]);
});

test("the oracle objects to a delivered message that is drawn as lost", () => {
  const history = historyOf(sent(1, 7, "n2", "n1", "RequestVoteReply"));
  history.tracker.messages[0].arrived = null;
  assert.deepEqual(faultsOf(history), ["1: the RequestVoteReply from n2 to n1 was delivered, but is drawn as lost"]);
});
