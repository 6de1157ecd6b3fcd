/** The exercise at the end of each lesson. It starts with the cluster that the lesson's experiments have left.
 *
 * A goal names a result, and not the way to it. The moves can undo each other, so the reader cannot get stuck.
 *
 * @import {Node} from "../../model/types.js"
 * @import {Cluster} from "./cluster.js"
 * @import {Turn} from "./exercise.js"
 * @import {Step} from "./steps.js"
 */

import { dataOf } from "../tab.js";
import { delays, growth, links, lossy, power, snapshots, write, writeAndRead } from "./moves.js";
import { listed } from "./steps.js";

/** @type {Step} */
export const FAILED_ELECTION = {
  text: "**Your turn.** How many failures are too many for five servers?",
  exercise: {
    offers: [power("Kill")],
    goals: [
      {
        text: "Make every election fail, with as many servers still running as possible.",
        isReached: ({ after }) => after.isLeaderless && after.running.length === 2,
        hint({ after }) {
          if (after.isLeaderless) return "But elections would fail with more servers, too.";
          return !after.hasQuorum && "But no election starts while the old leader sends heartbeats.";
        },
      },
    ],
  },
  result:
    "Two servers cannot collect three votes. Five servers survive two failures, but not three. To survive f failures, a cluster needs 2f + 1 servers.",
};

/** @type {Step} */
export const CATCHING_UP = {
  text: "**Your turn.** All three servers keep running.",
  exercise: {
    offers: [links, write("b")],
    goals: [
      {
        text: "Make one server miss three committed entries.",
        isReached: ({ after: { voters, nodes, leader } }) =>
          voters.some((id) => nodes[leader]?.commit - nodes[id].commit >= 3),
        hint: ({ answer, after: { voters, nodes, leader } }) =>
          answer === "OK" &&
          voters.every((id) => nodes[id].last === nodes[leader]?.last) &&
          "But all three servers have that entry.",
      },
      {
        text: "Make all three logs equal again.",
        isReached: ({ after: { voters, nodes, leader } }) =>
          voters.every((id) => nodes[id].applied === nodes[leader]?.last),
      },
    ],
  },
  result:
    "The majority carried on without the third server, and the leader later sent it everything that it lacked. A server that returns with a higher term forces an election; lesson 9 prevents that.",
};

/** @type {Step} */
export const STALE_CANDIDATE = {
  text: "**Your turn.** The server that is down has an out-of-date log.",
  exercise: {
    offers: [power("Kill"), write("b")],
    goals: [
      {
        text: "Get a leader elected while a running server has an out-of-date log.",
        isReached: ({ before, after }) =>
          before.isLeaderless &&
          Boolean(after.leader) &&
          after.running.some((id) => isBehind(before.nodes[id], before.nodes[after.leader])),
        hint: ({ before, after, verb, id }) =>
          verb === "Start" && !before.isLeaderless && after.isSettled && `${id} has caught up before any election.`,
      },
    ],
  },
  result: (now) =>
    `${now.leader} had the more up-to-date log, so it would not have voted for ${now.followers[0]}. Only ${now.leader} could win, whichever timer ran out first.`,
};

/** @type {Step} */
export const OLD_ENTRY = {
  text: "**Your turn.** A leader counts copies only for entries of its own term.",
  exercise: {
    offers: [power("Kill"), write("b")],
    goals: [
      {
        text: "Get a write into a log, but keep it from being committed.",
        isReached: ({ after }) =>
          after.running.some((id) => writesOf(after.nodes[id]).some(({ index }) => index > after.committed)),
        hint: ({ answer }) => answer === "OK" && "But a majority has stored that write, so it is committed.",
      },
      {
        text: "Get such an entry committed by the leader of a **later** term.",
        isReached: ({ before, after }) =>
          newlyCommitted(before, after).some(({ term }) => term < after.nodes[after.leader].term),
        hint: ({ before, after }) =>
          newlyCommitted(before, after).length > 0 &&
          "It has committed the write as an entry of its own term, by counting copies. Try again with a new write.",
      },
    ],
  },
  result: ({ leader, nodes }) => {
    const { term, log } = nodes[leader];
    const old = writesOf(nodes[leader]).findLast((entry) => entry.term < term);
    const noOp = log.find((entry) => entry.term === term);
    return `Entry ${old?.index} is from term ${old?.term}, so ${leader} could not count its copies in term ${term}. It counted those of its no-op, entry ${noOp?.index}, and that committed both.`;
  },
};

/** @type {Step} */
export const POWER_FAILURE = {
  text: "**Your turn.** Does a confirmed write survive a power failure?",
  exercise: {
    offers: [power("Kill"), writeAndRead("b")],
    goals: [
      { text: "Get a write confirmed.", isReached: ({ answer }) => answer === "OK" },
      { text: "Leave no copy of it in memory.", isReached: ({ after }) => !after.running.length },
      {
        text: "Read it back, with as few servers as possible.",
        isReached: (turn) => hasRead(turn) && turn.after.running.length === 2,
        hint: (turn) => hasRead(turn) && "The value is back, but fewer servers would do.",
      },
    ],
  },
  result: "The write was on the disks of a majority before it was confirmed, so any two servers can bring it back.",
};

const FAIL_AGAIN = "Make elections fail again, and then choose a short delay.";

/** @type {Step} */
export const SLOW_NETWORK = {
  text: "**Your turn.** Two servers run, and their election timeouts are 1 to 2 s.",
  exercise: {
    offers: [delays],
    goals: [
      {
        text: "Make elections fail, although no message is lost.",
        isReached: ({ after }) => after.isLeaderless,
        hint: ({ before, after }) =>
          after.term === before.term && "The heartbeats still arrive before any timer runs out.",
      },
      {
        text: "Get a leader elected while messages are still delayed.",
        isReached: ({ before, after, verb }) => before.isLeaderless && after.isSettled && verb !== "0 s",
        hint({ before, after }) {
          if (after.isLeaderless) return "The votes still arrive after the candidate's timer has run out.";
          const when = before.isLeaderless ? "without any delay" : "before this delay";
          return after.isSettled && `But it was elected ${when}. ${FAIL_AGAIN}`;
        },
      },
    ],
  },
  result:
    "A candidate needs its votes before its timer runs out again. Random timeouts help only if messages are much faster than they are.",
};

/** @type {Step} */
export const ROLLING_UPGRADE = {
  text: "**Your turn.** Each server needs a restart for an upgrade. One is stopped already.",
  exercise: {
    offers: [power("Stop")],
    goals: [
      {
        text: "Take the leader out of service, so that the cluster keeps working.",
        isReached: ({ id, before, after }) => id === before.leader && Boolean(after.leader),
        hint: ({ after }) => !after.leader && "The cluster needs two running servers.",
      },
      {
        text: "Finish the upgrade: restart all three, while the cluster keeps working.",
        isReached: (turn, earlier) => !turn.after.down.length && !stillToRestart(turn, earlier).length,
        hint(turn, earlier) {
          if (!turn.after.leader) return "Clients cannot work now, so the upgrade starts over.";
          const waiting = stillToRestart(turn, earlier);
          return waiting.length > 0 && `Still to be restarted without an outage: ${listed(waiting)}.`;
        },
      },
    ],
  },
  result: "The leader handed over before it stopped. With one server down at a time, clients can keep working.",
};

/** @type {Step} */
export const LARGER_CLUSTER = {
  text: "**Your turn.** Three servers survive only one failure.",
  exercise: {
    offers: [power("Kill"), write("a", 2), growth],
    goals: [
      {
        text: "Get a write confirmed while two servers are down.",
        isReached: ({ after, answer }) => answer === "OK" && after.down.length >= 2,
        hint({ after: { down, leader, running, voters }, answer }) {
          if (answer === "OK") return "But fewer than two servers are down.";
          return down.length >= 2 && !leader && `${running.length} of ${voters.length} servers are no majority.`;
        },
      },
    ],
  },
  result: "Five voters have a quorum of three, so two of them may fail. Four would not have been enough.",
};

/** @type {Step} */
export const NEEDED_ELECTION = {
  text: "**Your turn.** PreVote must prevent needless elections, but no others.",
  exercise: {
    offers: [links],
    goals: [
      {
        text: "Cut a server off and bring it back, without an election.",
        isReached: ({ verb, id, after }, earlier) =>
          verb === "Connect" &&
          after.isSettled &&
          after.term === earlier.findLast((turn) => turn.id === id)?.before.term,
        hint({ verb, id, before, after }) {
          if (!after.leader) return "No two servers reach each other.";
          if (verb === "Connect") return after.isSettled && `But there was an election after ${id} was cut off.`;
          return id === before.leader && `But ${id} was the leader, so the others needed an election. Try a follower.`;
        },
      },
      {
        text: "Get another server elected.",
        isReached: ({ after }, earlier) => {
          const previous = earlier.findLast((turn) => turn.after.leader)?.after.leader;
          return Boolean(after.leader) && after.leader !== previous;
        },
        hint: ({ after: { leader } }) =>
          leader ? `${leader} still reaches a majority, so no election is needed.` : "No two servers reach each other.",
      },
    ],
  },
  result: "A server grants a pre-vote only if it hears from no leader. So the term changed only when it had to.",
};

/** @type {Step} */
export const SENT_SNAPSHOT = {
  text: "**Your turn.** Each server decides for itself when it takes a snapshot.",
  exercise: {
    offers: [power("Kill"), snapshots, write("b")],
    goals: [
      {
        text: "Make the leader send its snapshot to another server.",
        isReached: ({ before: { nodes }, after }) =>
          after.isSettled && after.followers.some((id) => nodes[id].last + 1 < nodes[after.leader].first),
        hint: ({ verb, id, after }) =>
          verb === "Start" && after.isSettled && `The leader still had the entries that ${id} needed.`,
      },
    ],
  },
  result: "The leader had discarded an entry that the follower lacked. Only then does it send a snapshot.",
};

/** @type {Step} */
export const REPEATED_REQUEST = {
  text: "**Your turn.** The network is repaired after each try.",
  exercise: {
    offers: [lossy("INCR visits", "from"), lossy("INCR visits", "to")],
    goals: [
      {
        text: "Make the client repeat a request that the next leader already has in its log.",
        isReached: ({ before, after }) =>
          after.leader !== before.leader &&
          incrementsIn(after).some(({ index, term }) => index > before.committed && term === before.term),
        hint: ({ before, after }) =>
          after.leader === before.leader
            ? "The same leader answered the request."
            : "The client repeated the request, but it was new to this leader.",
      },
    ],
  },
  result:
    "The old leader copied the entry, but got no acknowledgement, so it never replied. The next leader executed that entry, and answered the repeated request with the stored reply. The counter grew by only one.",
};

/** @type {Step} */
export const FRESH_READ = {
  text: "**Your turn.** A read sees all writes that were confirmed before it, or gets no answer.",
  exercise: {
    offers: [links, writeAndRead("b")],
    goals: [
      {
        text: "Read a value that one of the servers does not have.",
        isReached(turn) {
          const holders = holdersOfAnswer(turn);
          return holders.includes(turn.after.leader) && holders.length < turn.after.voters.length;
        },
        hint: (turn) =>
          holdersOfAnswer(turn).length === turn.after.voters.length && "But all three servers have this value.",
      },
      {
        text: "Make a read wait, although two servers have the value.",
        isReached: ({ request, answer }) => request.startsWith("GET") && answer === null,
        hint: (turn) => hasRead(turn) && "The read was answered, because a majority has confirmed its leader.",
      },
    ],
  },
  result:
    "The server with the old data never answered. Neither did the others once they had no majority to confirm that their value was the latest.",
};

/** The voters that have not been started since the cluster last had no leader. @param {Turn} turn @param {Turn[]} earlier */
function stillToRestart(turn, earlier) {
  const turns = [...earlier, turn];
  const lastOutage = turns.findLastIndex(({ before, after }) => !before.leader || !after.leader);
  const starts = turns.slice(lastOutage + 1).filter(({ verb }) => verb === "Start");
  return turn.after.voters.filter((voter) => !starts.some(({ id }) => id === voter));
}

/** The servers that have the value of `b` that the client has read in this turn. @param {Turn} turn */
function holdersOfAnswer(turn) {
  const { voters, nodes } = turn.after;
  if (!hasRead(turn)) return [];
  return voters.filter((id) => dataOf(id, nodes[id].applied).includes(`b = ${turn.answer}`));
}

/** Whether the log of `node` is less up-to-date than that of `other`. @param {Node} node @param {Node} other */
function isBehind(node, other) {
  const term = node.log.at(-1)?.term ?? 0;
  const otherTerm = other.log.at(-1)?.term ?? 0;
  return term === otherTerm ? node.last < other.last : term < otherTerm;
}

/** @param {Node} node */
const writesOf = (node) => node.log.filter(({ command }) => command.startsWith("SET"));

/** The writes that were committed between two states. @param {Cluster} before @param {Cluster} after */
function newlyCommitted(before, after) {
  if (!after.leader) return [];
  return writesOf(after.nodes[after.leader]).filter(
    ({ index }) => before.committed < index && index <= after.committed,
  );
}

/** Whether the client has read a value in this turn. @param {Turn} turn */
const hasRead = ({ request, answer }) => request.startsWith("GET") && /^\d+$/.test(answer ?? "");

/** The entries with INCR in the log of the leader. @param {Cluster} now */
export const incrementsIn = ({ nodes, leader }) =>
  nodes[leader]?.log.filter(({ command }) => command.startsWith("INCR")) ?? [];
