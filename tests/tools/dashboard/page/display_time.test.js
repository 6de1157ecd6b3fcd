import assert from "node:assert/strict";
import { test } from "node:test";
import { LIVE } from "../../../../src/tfraft/tools/dashboard/static/model/display_time.js";
import { inTransitAt } from "../../../../src/tfraft/tools/dashboard/static/model/messages.js";
import { Player } from "../../../../src/tfraft/tools/dashboard/static/model/player.js";
import { election, historyOf, sent } from "./examples.js";

const timeOf = (history, action) => history.moments.find(({ event }) => event.action === action).at;

test("an election of half a millisecond is seen for more than a second", () => {
  const history = historyOf(election());
  assert.ok(timeOf(history, "BecomeLeader") - timeOf(history, "Timeout") > 1);
});

test("votes that are asked for together arrive together, however many there are", () => {
  const history = historyOf(election());
  const [first, second] = history.moments.filter(({ event }) => event.action === "HandleRequestVote");
  assert.ok(second.at - first.at < 0.01);
});

test("every event is a moment of its own, after the one before it", () => {
  const { moments } = historyOf(election());
  assert.ok(moments.every(({ at }, row) => row === 0 || at > moments[row - 1].at));
});

test("after an election the page catches up with the cluster while it is quiet", () => {
  const beats = Array.from({ length: 200 }, (_, row) =>
    sent(0.3 + row * 0.05, 100 + row, "n1", "n2", "AppendEntries"),
  ).flat();
  const history = historyOf([...election(), ...beats], LIVE);
  assert.ok(Math.abs(history.ends - beats[beats.length - 1].t) < 0.001);
});

test("a heartbeat that brings a term or a commit is seen to arrive first", () => {
  const [leaves, arrives] = sent(20, 100, "n1", "n2", "AppendEntries");
  const commit = [leaves, { ...arrives, state: { commit: 1 } }];
  const term = [leaves, { t: arrives.t, node: "n2", action: "UpdateTerm", state: { term: 1 } }];
  for (const events of [commit, term]) assert.ok(historyOf([...election(), ...events], LIVE).ends > 20.4);
});

test("the page does not fall behind a busy cluster by more than its maximum delay", () => {
  const writes = Array.from({ length: 5000 }, (_, row) =>
    sent(1 + row * 0.002, row, "n1", "n2", "AppendEntries", { entries: { count: 1 } }),
  ).flat();
  const history = historyOf([...election(), ...writes], LIVE);
  assert.ok(Math.max(...history.moments.map(({ at, event }) => at - event.t)) < LIVE.write + 2);
});

test("a message is on its way from the moment it leaves to that in which it arrives", () => {
  const history = historyOf(election());
  const { messages } = history.tracker;
  const [asked, heard] = [timeOf(history, "RequestVote"), timeOf(history, "HandleRequestVote")];
  assert.deepEqual(inTransitAt(messages, asked - 0.001, 1), []);
  const halfWay = inTransitAt(messages, (asked + heard) / 2, 1);
  assert.deepEqual(
    halfWay.map(({ message }) => message.to),
    ["n2", "n3"],
  );
  assert.ok(Math.abs(halfWay[0].part - 0.5) < 0.01);
  assert.ok(
    inTransitAt(messages, heard + 0.001, 1).every(
      ({ message }) => message.kind !== "RequestVote" || message.to === "n3",
    ),
  );
});

test("two identical messages can both arrive", () => {
  const [leaves, arrives] = sent(1, 7, "n2", "n1", "RequestVoteReply", { vote_granted: true });
  assert.ok(historyOf([leaves, leaves, arrives, arrives]).tracker.messages.every(({ arrived }) => arrived));
});

test("of many heartbeats with an effect on a link, one is seen", () => {
  const beats = Array.from({ length: 20 }, (_, row) => sent(1 + row * 0.01, row, "n1", "n2", "AppendEntries"));
  const events = beats.flatMap(([leaves, arrives], row) => [leaves, { ...arrives, state: { commit: row + 1 } }]);
  assert.equal(inTransitAt(historyOf(events, { election: 0, write: 0 }).tracker.messages, 1.3, 1).length, 1);
});

test("of many heartbeats on a link one is seen, and so is one of many that are lost", () => {
  const beats = Array.from({ length: 20 }, (_, row) => sent(1 + row * 0.01, row, "n1", "n2", "AppendEntries")).flat();
  assert.equal(inTransitAt(historyOf(beats).tracker.messages, 1.3, 1).length, 1);
  const lost = Array.from({ length: 20 }, (_, row) => sent(1 + row * 0.01, row, "n1", "n2", "RequestVote")[0]);
  assert.ok(inTransitAt(historyOf(lost).tracker.messages, 1.3, 1).length <= 2);
});

test("who plays is carried along at his speed, up to where he wants to stop", () => {
  const history = historyOf(election());
  const player = new Player(false);
  player.rate = 0.5;
  player.pass(0.2, history, Infinity);
  assert.equal(player.at, 0.1);
  player.until = 0.15;
  player.pass(10, history, Infinity);
  assert.deepEqual([player.at, player.playing], [0.15, false]);
});

test("who follows a live cluster is a little behind it, and leaves it when he looks back", () => {
  const history = historyOf(election());
  const player = new Player(true);
  player.pass(0.01, history, 100);
  assert.ok(player.at > 99 && player.at < 100);
  player.seek(0.1, history);
  player.pass(0.01, history, 101);
  assert.ok(player.at < 1);
});

test("writes of a busy cluster are seen at their own time", () => {
  const writes = Array.from({ length: 400 }, (_, row) => [
    { t: 1 + row * 0.01, node: "n1", action: "ClientRequest" },
    ...sent(1 + row * 0.01, row, "n1", "n2", "AppendEntries", { entries: { count: 1 } }),
  ]).flat();
  const history = historyOf(writes, LIVE);
  assert.ok(history.ends - writes[writes.length - 1].t < 0.01);
});

test("the page catches up with a cluster in which nothing more happens", () => {
  const history = historyOf(election(), LIVE);
  assert.ok(history.ends - history.timeAt(history.ends) > 1);
  assert.equal(history.timeAt(history.ends + 10), history.ends + 10);
});
