import assert from "node:assert/strict";
import { test } from "node:test";
import { Player } from "../../../../src/tfraft/tools/dashboard/static/model/player.js";
import { NOTHING, after } from "../../../../src/tfraft/tools/dashboard/static/model/world.js";
import { healthOf } from "../../../../src/tfraft/tools/dashboard/static/text/health.js";
import { remarkOn } from "../../../../src/tfraft/tools/dashboard/static/text/nodes.js";
import { election, historyOf, sent } from "./examples.js";

const BEATS = Array.from({ length: 50 }, (_, row) =>
  sent(1 + row / 10, 100 + row, "n1", "n2", "AppendEntries").map((event) => ({ ...event, text: "n2 hears n1" })),
).flat();
const CRASH = { t: 7, node: "n1", action: "Crash", state: { role: "down" }, text: "n1 crashes" };

/** The texts that the list of events ends with after each of these steps. */
function stepped(directions, from) {
  const history = historyOf([...election(), ...BEATS, CRASH]);
  const player = new Player(false);
  player.at = from === "end" ? history.ends : history.begins;
  return directions.map((direction) => {
    player.step(direction, history);
    return history.moments.findLast(({ at, event }) => at <= player.at && event.text)?.event.text;
  });
}

test("a step leads from event to event, whatever heartbeats lie between", () => {
  const events = ["n1 → candidate of term 1", "n1 leader of term 1", "n1 crashes"];
  assert.deepEqual(stepped([1, 1, 1, 1], "begin"), [...events, events[2]]);
  assert.deepEqual(stepped([-1, -1], "end"), [events[1], events[0]]);
});

test("a step back from between two events leads to the one that was seen last", () => {
  const history = historyOf([...election(), ...BEATS]);
  const player = new Player(false);
  player.at = history.ends;
  player.step(-1, history);
  assert.equal(history.moments[history.countAt(player.at) - 1].event.text, "n1 leader of term 1");
});

test("a broken rule is a caption, names its server, and is not called healthy", () => {
  const broken = { t: 8, node: "n2", action: "Violation", text: "Broken rule: one leader a term: n2 leads, too" };
  const history = historyOf([...election(), { t: 7, action: "Tell", text: "all is mended" }, broken]);
  assert.deepEqual(
    history.marks.marks.slice(-2).map(({ kind }) => kind),
    ["tell", "violation"],
  );
  assert.equal(history.latest.violation.node, "n2");
  assert.equal(history.world(history.moments.length - 1).violation, null);
  const layout = { voters: ["n1"], old_voters: [], running: ["n1"], network: {} };
  assert.deepEqual(healthOf(null, layout, "n1", history.latest.violation), {
    well: false,
    sentence: "n2 violates a rule",
  });
});

test("numbers are shown without what only arithmetic has left", () => {
  const { n1 } = election().reduce(after, NOTHING).nodes;
  assert.equal(remarkOn(n1, "", 0.07 * 3000 + 1e-9), "slow: +210 ms");
});
