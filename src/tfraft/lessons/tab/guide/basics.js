/** Lessons 1 to 6: the basic algorithm. Their titles are those of docs/tutorial. */

import * as exercises from "./exercises.js";
import { apart, listed, without } from "./steps.js";

/** @type {import("./steps.js").Lesson[]} */
export const BASICS = [
  {
    summary: "Elections, terms and majorities.",
    nodes: 5,
    steps: [
      {
        text: `In Raft, one server decides the order of all writes: the **leader**. The others are **followers**. A follower that gets no message from a leader for an **election timeout** becomes a **candidate** and asks for votes.

Time is divided into numbered **terms**. Each server has one vote per term, and a candidate needs the votes of a majority, also called a **quorum**. Any two majorities share a server, so a term cannot have two leaders.`,
      },
      ({ leader, term }) => ({
        text: `This cluster has five servers, and ${leader} leads term ${term}. Now it crashes.`,
        question: "How many votes does the next leader need, including its own?",
        choices: ["Two", "Three", "All four that are left"],
        right: 1,
        action: `Kill ${leader}`,
        run: (lab) => lab.act("kill", leader).then(() => lab.settle()),
        result: (now) =>
          `${now.leader} became the leader of term ${now.term} as soon as it had three votes, a majority of five. It did not wait for the fourth.`,
      }),
      ({ leader, followers: [partner, ...others], term }) => ({
        text: `Four servers are left. The network now splits them into ${listed([leader, partner])} on one side, and ${listed(others)} on the other.`,
        question: "Which side can still get a majority?",
        choices: [`The side of ${leader}`, "The other side", "Both", "Neither"],
        right: 3,
        action: "Split the network",
        run: async (lab) => {
          await lab.network("partition", { groups: [[leader, partner], others] });
          await lab.until((now) => now.isElecting && now.term >= term + 2);
        },
        result: `A majority counts all five members, whether they run or not, and each side has only two. ${listed(others)} hold one election after another, and never get a third vote. ${leader} still calls itself the leader, but could not get any write to three servers.`,
      }),
      ({ down }) => ({
        text: `The network is repaired, and ${down[0]}, the first leader, starts again. Several servers are asking for votes.`,
        question: "Can two of them win the same term?",
        choices: ["Yes, if they ask at the same moment", "No"],
        right: 1,
        action: "Repair everything",
        run: async (lab) => {
          await lab.network("heal");
          await lab.act("start", ...down);
          await lab.settle();
        },
        result: (now) =>
          `Only ${now.leader} leads term ${now.term}. Two winners would need six votes, and there are only five. If the votes are split, the term has no leader, and the servers try again in the next one.`,
      }),
      {
        bug: "a-vote-that-comes-twice-counts-twice",
        text: "Now a simulated cluster with a bug: candidates count votes without checking who sent them. The network separates s1 and s2 from the other three, and delivers some messages twice.",
        question: "How many leaders can term 1 have?",
        choices: ["Two, one on each side", "One, because s1 and s2 are not a majority"],
        right: 0,
        result:
          "Raft takes entries with the same index and term to be equal, because a term has only one leader. Correct code collects the voters in a set.",
      },
      exercises.FAILED_ELECTION,
    ],
  },
  {
    summary: "How writes reach all servers, and how logs are repaired.",
    prepare: (lab) => lab.execute("DEL a"),
    steps: [
      {
        text: `The leader appends each write to its **log** as an **entry**, and sends it to the followers in an **AppendEntries** message. Once a majority has stored the entry, it is **committed**: the servers apply it to their data, and the client gets its reply.

The row of cells next to each server is its log. The number in a cell is the term of that entry, and a striped cell is not committed yet. The first three entries are from the start of the cluster and of the client.`,
      },
      ({ leader, followers: [fast, slow] }) => ({
        text: `The network to ${slow} becomes slow, and a client sends \`SET a 0\`. The picture will stop four times on its way.`,
        question: "Which server applies the write to its data first?",
        choices: [
          "The leader, when it gets the request",
          "The leader, after one acknowledgement",
          "A follower, when it gets the entry",
        ],
        right: 1,
        action: "Follow the write",
        write: {
          command: "SET a 0",
          slow,
          sentences: [
            `**Request.** ${leader} appends an entry to its log: the cell is striped, and the data is unchanged.`,
            `**Acknowledgement.** ${fast} has stored the entry from an AppendEntries, and replies to ${leader}.`,
            `**Commit.** ${leader} knows that two of three have the entry, so it commits and applies it.`,
            `**Reply.** The client gets its OK, although ${fast} has not applied the entry yet, and ${slow} does not even have it.`,
          ],
        },
        result:
          "The leader applied the write first, as soon as one acknowledgement made a majority. The followers learned of the commit from the next AppendEntries, and then applied the entry, too.",
      }),
      ({ followers: [follower] }) => ({
        text: `The follower ${follower} crashes. Then a client sends \`SET a 1\`.`,
        question: "Will the write be committed?",
        choices: ["Yes", `Not until ${follower} is back`],
        right: 0,
        action: `Kill ${follower} and write`,
        run: (lab) => lab.act("kill", follower).then(() => lab.execute("SET a 1")),
        result: `Two of three are a majority. The client has its OK, while ${follower} lacks the entry and still has \`a = 0\`.`,
      }),
      ({ down }) => ({
        text: `${down[0]} starts again, with a log that is too short.`,
        question: "How does it get the missing entries?",
        choices: ["It asks the other follower", "The leader sends them", "The client sends them again"],
        right: 1,
        action: `Start ${down[0]}`,
        run: (lab) => lab.act("start", ...down).then(() => lab.until((now) => now.isSettled && !now.down.length)),
        result:
          "Each AppendEntries names the entry just before the new ones, and a follower refuses it if it lacks that entry. The leader goes back until the logs match, and sends everything from there on.",
      }),
      ({ leader, voters }) => ({
        text: `The leader, ${leader}, is cut off from the others just as it receives \`SET a 2\`.`,
        question: `What will ${leader} do with the write?`,
        choices: ["Append it to its log, but not commit it", "Commit it"],
        right: 0,
        action: `Isolate ${leader} and write`,
        run: async (lab) => {
          await lab.network("partition", without(leader, voters));
          await lab.send("SET a 2");
          await lab.settle();
        },
        result: (now) =>
          `The entry is in the log of ${leader}, striped, and its data still says \`a = 1\`. It still calls itself the leader, but of an old term: the others elected ${now.leader}, and the client repeated its write there. The logs now have different entries at the same index.`,
      }),
      ({ voters, nodes, term }) => ({
        text: "The network is repaired, and the two versions of the log meet.",
        question: `What happens to the striped entry of ${voters.find((id) => nodes[id].term < term)}?`,
        choices: ["It is copied to the others", "It is overwritten", "It stays, and the new entries follow it"],
        right: 1,
        action: "Repair the network",
        run: (lab) => lab.network("heal").then(() => lab.settle()),
        result:
          "Where logs conflict, the leader's log wins. The overwritten entry was never committed, so no client had been told that it was safe.",
      }),
      {
        bug: "entries-are-dropped-without-a-conflict",
        text: "Now a simulated cluster with a bug: a follower cuts its log off after the last entry of each AppendEntries, even if nothing conflicts. Some messages to s2 are delayed.",
        question: "What happens when an old message arrives after a newer one?",
        choices: ["s2 deletes an entry that it has acknowledged", "Nothing, s2 has those entries already"],
        right: 0,
        result:
          "An acknowledgement is a promise, and s1 had counted on it. A follower may delete entries only where they conflict with the leader's.",
      },
      exercises.CATCHING_UP,
    ],
  },
  {
    summary: "Why a new leader always has every committed entry.",
    prepare: (lab) => lab.execute("SET a 1"),
    steps: [
      {
        text: `Entries flow only from the leader to the followers. That is safe only if a new leader already has every committed entry.

The voters make sure of it: a server refuses its vote if the candidate's log is less **up-to-date** than its own. The log whose last entry has the higher term is more up-to-date. If the terms are equal, the longer log is.`,
      },
      ({ leader, followers: [stale, other] }) => ({
        text: `${stale} crashes, a client sends \`SET a 2\`, and then the leader, ${leader}, crashes, too.`,
        question: `Will ${other}, which has every entry, become the leader?`,
        choices: ["Yes", "No"],
        right: 1,
        action: "Kill, write, kill",
        run: async (lab) => {
          await lab.act("kill", stale);
          await lab.execute("SET a 2");
          await lab.act("kill", leader);
          await lab.until((now) => now.isElecting);
        },
        result: `An up-to-date log is not enough: ${other} also needs a second vote. It is now the only running server that has \`a = 2\`.`,
      }),
      ({ down, nodes, running: [complete] }) => {
        const [stale] = [...down].sort((one, other) => nodes[one].last - nodes[other].last);
        return {
          text: `${stale} starts again. It has missed \`SET a 2\`, but together with ${complete} it makes a majority.`,
          question: "Which server will be elected?",
          choices: [stale, complete, "Whichever asks first"],
          right: 1,
          action: `Start ${stale}`,
          run: (lab) => lab.act("start", stale).then(() => lab.settle()),
          result: `${complete} would never vote for a shorter log, so only it could win. A committed entry is on a majority, and every election needs a majority, so at least one voter always has the entry.`,
        };
      },
      {
        bug: "any-log-is-good-enough",
        text: "Now a simulated cluster with a bug: voters do not compare logs. While s1 was cut off, it appended three entries in term 1, and s2 committed two in term 2. Soon s1 will ask for votes.",
        question: "Which log is more up-to-date?",
        choices: ["That of s1: four entries, the last from term 1", "That of s2: three entries, the last from term 2"],
        right: 1,
        result: "The term counts first, so correct voters would have refused s1, although its log was longer.",
      },
      exercises.STALE_CANDIDATE,
    ],
  },
  {
    summary: "The rule that many first implementations miss.",
    prepare: (lab) => lab.execute("SET a 1"),
    steps: [
      {
        text: `Lesson 2 said that an entry is committed once a majority has stored it. That is true only for entries of the leader's own term. An entry of an **older** term can be on a majority and still be overwritten.

So a leader counts copies only for entries of its own term. When one of them is committed, all entries before it are committed with it.`,
      },
      ({ followers: [next] }) => ({
        text: `The leadership moves to ${next}. No client writes anything.`,
        question: "Will the logs change?",
        choices: ["No", "Yes, they grow by one entry"],
        right: 1,
        action: `Make ${next} the leader`,
        run: (lab) => lab.request("POST", "v1/leader:transfer", { to: next }).then(() => lab.settle()),
        result:
          "A new leader starts by appending an empty entry, a **no-op**. That gives it an entry of its own term to commit, even if no client ever writes.",
      }),
      ({ leader, followers, voters }) => ({
        text: `${followers[0]} crashes, and the network fails just as ${leader} receives \`SET a 2\`.`,
        question: `What will the data on ${leader} say?`,
        choices: ["`a = 1`", "`a = 2`"],
        right: 0,
        action: "Break it and write",
        run: async (lab) => {
          await lab.network("partition", apart(voters));
          await lab.send("SET a 2");
          await lab.act("kill", followers[0]);
          await lab.until((now) => now.isElecting);
        },
        result: `The entry is only in the log of ${leader}, and ${followers[1]} has already begun a new term. Any future leader will see it as an entry of an older term.`,
      }),
      {
        text: "The network is repaired. The server with the striped entry has the longer log, so it will win the election.",
        question: "When will that old entry be committed?",
        choices: ["As soon as both servers have it", "When both have the no-op that follows it", "Never"],
        right: 1,
        action: "Repair the network",
        run: (lab) => lab.network("heal").then(() => lab.settle()),
        result: (now) =>
          `${now.leader} appended a no-op in term ${now.term}, and committed both entries together. Usually they travel in one message, so the rule costs no time.`,
      },
      {
        bug: "entries-of-older-terms-are-committed-by-counting",
        text: "Now a simulated cluster with a bug: leaders also count copies of older entries. This is Figure 8 of the paper. s1 appends entry 2 in term 1, and crashes. s5 wins term 2, appends a different entry 2, and crashes. Then s1 wins term 3, and copies its old entry to a majority.",
        question: "If s1 crashes at that moment, can the entry still be lost?",
        choices: ["No, a majority has it", "Yes, s5 can win and overwrite it"],
        right: 1,
        result:
          "A majority had the entry, and it was still lost. Only an entry of term 3 on a majority would have kept s5 from winning, so s1 had to wait for that.",
      },
      exercises.OLD_ENTRY,
    ],
  },
  {
    summary: "What survives a power failure, and why it has to.",
    prepare: (lab) => lab.execute("SET a 1"),
    steps: [
      {
        text: `A vote is a promise not to vote for another candidate in the same term. An acknowledgement is a promise to keep an entry. A server must keep both promises even if it crashes.

So it saves three things to disk before it sends a reply that depends on them: its **term**, its **vote**, and its **log**. It can rebuild everything else.`,
      },
      ({ voters, leader, followers }) => ({
        text: `All three servers have \`a = 1\`. Now the power fails, and only ${voters[0]} starts again.`,
        question: `What will ${voters[0]} have?`,
        choices: ["Nothing", "Its log, but no data yet", "Its log and its data"],
        right: 1,
        action: "Cut the power",
        run: async (lab) => {
          await lab.network("partition", apart(voters));
          await lab.act("kill", ...followers, leader);
          await lab.until((now) => !now.running.length);
          await lab.network("heal");
          await lab.act("start", voters[0]);
          await lab.until((now) => now.running.length > 0, 1);
        },
        result: `The log came back from the disk, but the data was only in memory. ${voters[0]} cannot apply its entries yet, because the commit index is not saved either: it has to learn that from a leader. (The dashed boxes show what the others had before the failure.)`,
      }),
      ({ down, term }) => ({
        text: `Now ${listed(down)} start, too. The last term before the power failure was ${term}.`,
        question: "Which term will the next leader have?",
        choices: [`A higher one than ${term}`, "They start counting from the beginning"],
        right: 0,
        action: "Start the others",
        run: (lab) => lab.act("start", ...down).then(() => lab.until((now) => now.isSettled && !now.down.length)),
        result: (now) =>
          `The servers remembered their term and their votes, so ${now.leader} needed a new term, ${now.term}. Once its no-op was committed, all three replayed their logs, and \`a = 1\` is back.`,
      }),
      {
        bug: "a-disk-forgets-the-vote",
        text: "Now a simulated cluster with a bug: servers save their term and their log, but not their vote. s2 votes for s1 in term 1, and restarts right afterwards.",
        question: "What can go wrong?",
        choices: ["s2 can vote again in term 1", "Nothing, the vote has been sent"],
        right: 0,
        result:
          "One vote per term must hold across restarts. Most tests miss this bug, because it needs a crash at exactly that moment.",
      },
      exercises.POWER_FAILURE,
    ],
  },
  {
    summary: "Timing decides who leads, but never what is committed.",
    further: {
      text: "How much randomness is enough? The notebook `examples/elections.ipynb` measures thousands of elections.",
      label: "See its results",
      page: "docs/benchmarks.html#elections",
    },
    prepare: (lab) => lab.execute("SET a 1"),
    steps: [
      {
        text: `The safety of Raft does not depend on time: however slow messages or clocks are, committed entries stay committed. But progress does. Messages must be much faster than the election timeout, which is 150 to 300 ms in the paper, and 1 to 2 s here.

Each server picks its timeout **at random** from that range, every time. The ring around a follower shows how much of it is left.`,
      },
      ({ leader }) => ({
        text: `The leader, ${leader}, keeps running, but each of its messages now takes three seconds.`,
        question: "What will the followers do?",
        choices: ["Keep following it, more slowly", "Elect another leader"],
        right: 1,
        action: `Slow ${leader} down`,
        run: async (lab) => {
          await lab.network("slow", { node: leader, ms: 3000 });
          await lab.until(
            ({ nodes, leader: next }) => ![leader, ""].includes(next) && nodes[next].commit === nodes[next].last,
          );
        },
        result: (now) =>
          `${now.leader} leads now. A server cannot tell a slow leader from a dead one: it only knows how long it has waited. No data was lost.`,
      }),
      {
        text: "The network gets fast again. Then the leader crashes, and both followers miss the same heartbeat.",
        question: "Which of them will start the election?",
        choices: [
          "The one with the lower number",
          "The one with the shorter random timeout",
          "Both, at the same moment",
        ],
        right: 1,
        action: "Kill the leader",
        run: async (lab) => {
          await lab.network("heal");
          await lab.settle();
          await lab.act("kill", lab.now.leader);
          await lab.settle();
        },
        result: (now) =>
          `This time ${now.leader} won. A message is so much faster than a timeout that the first server usually has its votes before the next timer runs out.`,
      },
      {
        bug: "election-timeouts-are-all-alike",
        text: "Now a simulated cluster with a bug: all servers have exactly the same timeout.",
        question: "How many leaders will be elected in four terms?",
        choices: ["None", "One", "One in each term"],
        right: 0,
        result:
          "This goes on forever. No data is at risk, but nothing ever gets done. The bug breaks **liveness**, not safety.",
      },
      exercises.SLOW_NETWORK,
    ],
  },
];
