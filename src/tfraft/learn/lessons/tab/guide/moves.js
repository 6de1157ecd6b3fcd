/** The moves that exercises offer. Each function returns one row of buttons for the current state.
 *
 * A move ends when the picture shows its whole effect. Time then stands still, so waiting solves no exercise.
 *
 * @import {Cluster} from "./cluster.js"
 * @import {Lab} from "./lab.js"
 * @import {Turn} from "./exercise.js"
 */

/**
 * @typedef {object} Move
 * @property {string} verb
 * @property {string} [id]  The server that it concerns. The label is the verb and this name.
 * @property {string[]} [ends]  It changes the links that have all of these servers as ends.
 * @property {string} [sentence]  Its label in the picture, if the usual one needs the caption of its row.
 * @property {(lab: Lab) => Promise<void>} run
 *
 * @typedef {{caption?: string, moves: Move[]}} Row
 * @typedef {(now: Cluster, turns: Turn[]) => Row} Offer
 */

/** The picture has room for the data of this many servers. */
const MAX_VOTERS = 5;
const DELAYS_S = [0, 0.1, 0.3, 3];
/** Longer than any election timeout of a lesson. */
const TIMEOUT_S = 2.2;

/** @param {Move} move */
export const labelOf = ({ verb, id }) => (id ? `${verb} ${id}` : verb);

/** For each server, a button that ends it in this way, or starts it again. @param {"Kill" | "Stop"} end @returns {Offer} */
export const power = (end) => (now) => ({
  moves: now.voters.map((id) => {
    if (now.down.includes(id)) return actOn(id, "Start", "start");
    return actOn(id, end, end === "Kill" ? "kill" : "stop");
  }),
});

/** @type {Offer} */
export const snapshots = ({ running }) => ({ moves: running.map((id) => actOn(id, "Snapshot", "snapshot")) });

/** For each server, a button that cuts it off from all others, or connects it again. @type {Offer} */
export const links = ({ voters }, turns) => ({
  moves: voters.flatMap((id) => {
    const cutOff = voters.filter((one) => turns.findLast((turn) => turn.id === one)?.verb === "Cut off");
    const isCutOff = cutOff.includes(id);
    const alone = isCutOff ? cutOff.filter((other) => other !== id) : [...cutOff, id];
    if (alone.length === voters.length) return []; // The last server has no link left to cut.
    return { verb: isCutOff ? "Connect" : "Cut off", id, ends: [id], run: (lab) => cut(lab, alone, voters) };
  }),
});

/** A button that gives a key a new value each time, and one that reads it. @param {string} key @returns {Offer} */
export const writeAndRead = (key) => (now, turns) => ({
  moves: [...write(key)(now, turns).moves, command(`GET ${key}`)],
});

/** A button that gives a key a new value each time. @param {string} key @returns {Offer} */
export const write =
  (key, first = 1) =>
  (_, turns) => {
    const writes = turns.filter(({ verb }) => verb.startsWith("Send SET"));
    return { moves: [command(`SET ${key} ${first + writes.length}`)] };
  };

/** @type {Offer} */
export const growth = ({ voters, leader }) => {
  /** @type {Move} */
  const add = { verb: "Add a server", run: (lab) => lab.request("POST", "v1/nodes", {}).then(() => lab.rest()) };
  return { moves: leader && voters.length < MAX_VOTERS ? [add] : [] };
};

/** Delays for the link between the two servers that run. @type {Offer} */
export const delays = ({ running, term }) => ({
  caption: "Delay the messages between them by",
  moves: DELAYS_S.map((seconds) => ({
    verb: `${seconds} s`,
    ends: running,
    sentence: `Delay messages by ${seconds} s`,
    run: async (lab) => {
      await lab.network("slow", { node: running[0], ms: 1000 * seconds });
      if (seconds > TIMEOUT_S) return lab.until((now) => now.isLeaderless && now.term >= term + 2);
      await lab.wait(TIMEOUT_S);
      await lab.rest();
    },
  })),
});

/**
 * Send a command while all messages to or from one server are lost, and then repair the network.
 *
 * @param {string} text
 * @param {"to" | "from"} direction
 * @returns {Offer}
 */
export const lossy = (text, direction) => (now) => ({
  caption: `Send \`${text}\`, and lose the messages`,
  moves: now.voters.map((id) => ({
    verb: direction,
    id,
    ends: [id],
    sentence: `Send ${text}, and lose the messages ${direction} ${id}`,
    run: async (lab) => {
      for (const other of now.voters.filter((voter) => voter !== id))
        await lab.network("cut", direction === "to" ? { from: other, to: id } : { from: id, to: other });
      await lab.send(text);
      await lab.rest();
      await lab.network("heal");
      await lab.rest();
    },
  })),
});

/** @param {string} id @param {string} verb @param {Parameters<Lab["act"]>[0]} action @returns {Move} */
const actOn = (id, verb, action) => ({ verb, id, run: (lab) => lab.act(action, id).then(() => lab.rest()) });

/** @param {string} text @returns {Move} */
const command = (text) => ({ verb: `Send ${text}`, run: (lab) => lab.send(text).then(() => lab.rest()) });

/** @param {Lab} lab @param {string[]} alone @param {string[]} voters */
async function cut(lab, alone, voters) {
  const together = voters.filter((id) => !alone.includes(id));
  const groups = [...alone.map((id) => [id]), together].filter((group) => group.length);
  if (alone.length) await lab.network("partition", { groups });
  else await lab.network("heal");
  await lab.rest();
}
