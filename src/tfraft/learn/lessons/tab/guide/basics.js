/** Lessons 1 to 6: the basic algorithm. Their titles are those of docs/tutorial.
 *
 * @import {Node} from "../../model/types.js"
 */

import * as exercises from "./exercises.js";
import { apart, choices, listed, right, without, wrong } from "./steps.js";

/** @type {import("./steps.js").Lesson[]} */
export const BASICS = [
  {
    summary: "Elections, terms and majorities.",
    puzzle: "a-vote-that-comes-twice-counts-twice",
    nodes: 5,
    steps: [
      {
        text: `In Raft, one server decides the order of all writes: the **leader**. The others are **followers**. A follower that gets no message from a leader for an **election timeout** becomes a **candidate** and asks for votes.

Time is divided into numbered **terms**. Each server has one vote per term, and a candidate needs the votes of a majority, also called a **quorum**. Any two majorities share a server, so a term cannot have two leaders.`,
      },
      ({ leader, term }) => ({
        text: `This cluster has five servers, and ${leader} leads term ${term}. Now it crashes.`,
        showsVotes: true,
        question: "How many votes does the next leader need, including its own?",
        ...choices(
          wrong(
            "Two: more than any rival has",
            "The most votes are not enough: a rival that it cannot see might have two as well.",
          ),
          right("Three: a majority of five"),
          wrong("Four: all that are left", "One more failure would then block every election."),
        ),
        action: `Kill ${leader}`,
        run: (lab) => lab.act("kill", leader).then(() => lab.settle()),
        result: (now) =>
          `${now.leader} became the leader of term ${now.term} as soon as it had three votes, a majority of five. It did not wait for the fourth.`,
      }),
      ({ leader, followers: [partner, ...others], term }) => ({
        text: `Four servers are left. The network now splits them into ${listed([leader, partner])} on one side, and ${listed(others)} on the other.`,
        showsVotes: true,
        question: "Which side can still get a majority?",
        ...choices(
          wrong(`The side of ${leader}`, "Having the leader does not make two servers a majority."),
          wrong("The other side", "Its servers can start elections, but have only two votes."),
          wrong("Both", "Then there could be two leaders in one term."),
          right("Neither"),
        ),
        action: "Split the network",
        run: async (lab) => {
          await lab.network("partition", { groups: [[leader, partner], others] });
          const hasBothVotes = (/** @type {Node} */ node) => node.term >= term + 2 && node.votes.length === 2;
          await lab.until(({ nodes }) => others.some((id) => hasBothVotes(nodes[id])));
        },
        result: `A majority counts all five members, whether they run or not, and each side has only two. ${listed(others)} hold one election after another, and never get a third vote. ${leader} still calls itself the leader, but could not get any write to three servers.`,
      }),
      ({ down, running, nodes, term }) => {
        const claimant = running.find((id) => nodes[id].role === "leader");
        const ahead = listed(running.filter((id) => nodes[id].term === term));
        return {
          text: `The network is repaired, and ${down[0]}, the first leader, starts again. The failed elections have taken ${ahead} to term ${term}.`,
          showsVotes: true,
          question: `What will ${claimant} do when it hears of that term?`,
          ...choices(
            right("Adopt that term, and become a follower"),
            wrong("Adopt that term, and keep leading", "It was elected for one term only."),
            wrong(
              "Ignore it, as the elected leader",
              "A higher term overrules every role, even if that term has no leader yet.",
            ),
          ),
          action: "Repair everything",
          run: async (lab) => {
            await lab.network("heal");
            await lab.act("start", ...down);
            await lab.settle();
          },
          result: (now) =>
            `${claimant} stepped down: every server that sees a higher term adopts it, and becomes a follower. After a new election, only ${now.leader} leads term ${now.term}. Two winners would need six votes, and there are only five.`,
        };
      },
      {
        bug: "a-vote-that-comes-twice-counts-twice",
        showsVotes: true,
        text: "Now a simulated cluster with a bug: candidates count votes without checking who sent them. The network separates s1 and s2 from the other three, and delivers some messages twice.",
        question: "How many leaders can term 1 have?",
        ...choices(
          wrong(
            "None: duplicates spoil the count",
            "A duplicate only raises the count, and s3, s4 and s5 are a real majority.",
          ),
          wrong(
            "One: two servers are no majority",
            "They are not, but the candidate counts messages instead of servers.",
          ),
          right("Two: one on each side of the cut"),
        ),
        result:
          "Each of the two leaders would decide its own order of writes. Networks do repeat messages, so correct code collects the voters in a set.",
      },
      exercises.FAILED_ELECTION,
    ],
  },
  {
    summary: "How writes reach all servers, and how logs are repaired.",
    puzzle: "the-entry-before-is-not-checked",
    prepare: (lab) => lab.execute("DEL a"),
    steps: [
      {
        text: `The leader appends each write to its **log** as an **entry**, and sends it to the followers in an **AppendEntries** message. The entry is **committed** once the leader that created it has it stored on a majority. Only then may servers apply it to their data.

The row of cells next to each server is its log. A cell has its entry's **index** above it, and its term inside. It is striped until the server knows that it is committed. The highest index that a server knows to be committed is its **commit index**.

Entry 1 is an empty **no-op** (N), and entry 2 opens the client's **session** (S). Cells without a letter are commands: entry 3 is \`DEL a\`.`,
      },
      ({ leader, followers: [fast, slow] }) => ({
        text: `The network to ${slow} becomes slow, and a client sends \`SET a 0\`. The picture will stop four times on its way.`,
        question: "Which server applies the write to its data first?",
        ...choices(
          wrong(
            "The leader, when it gets the request",
            "The entry could still be lost then, and applying it cannot be undone.",
          ),
          right("The leader, after one acknowledgement"),
          wrong(
            "A follower, when it gets the entry",
            "Storing is not applying: a follower waits until the leader reports the commit.",
          ),
        ),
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
      ({ leader, followers: [follower], nodes }) => {
        const { last } = nodes[leader];
        return {
          text: `The leader's box now shows two numbers that it keeps for each follower. The **next index** is the entry to send next. The **match index** says how far the two logs are known to be equal.

Now ${follower} crashes, and a client sends \`SET a 1\`.`,
          showsProgress: true,
          question: `What will the match index for ${follower} be?`,
          ...choices(
            right(`${last}, as it was before the crash`),
            wrong(`${last + 1}, once the entry is sent`, "A message may be lost, so sending it proves nothing."),
            wrong(
              `0, because ${follower} is down`,
              "The leader cannot see a crash, and the entries on that disk still count.",
            ),
          ),
          action: `Kill ${follower} and write`,
          run: (lab) => lab.act("kill", follower).then(() => lab.execute("SET a 1")),
          result: `Two of three are a majority. The client has its OK, while ${follower} lacks the entry and still has \`a = 0\`.

Its match index stays at ${last}: only an acknowledgement raises it, so the leader can count copies by it. The next index is only a guess. tf-raft raised it to ${last + 2} on sending, while the paper waits for the reply.`,
        };
      },
      ({ leader, down: [late], nodes }) => {
        const { last } = nodes[leader];
        return {
          text: `${late} starts again, with a log that is too short. The leader's next index for it is already past the missing entry.`,
          showsProgress: true,
          question: "How does it get the missing entry?",
          ...choices(
            wrong("It asks the other follower for a copy", "Entries flow only from the leader."),
            wrong("It takes later entries, and fills the gap afterwards", "A log never has a gap."),
            right("It refuses a message, and the leader goes back"),
          ),
          action: `Start ${late}`,
          write: {
            command: "SET a 1",
            missedBy: late,
            sentences: [
              `**Refusal.** The next index is ${last + 1}, so ${leader} has asked whether ${late} has entry ${last}. It does not.`,
              `**Step back.** ${leader} lowers the next index to ${last}, and sends that entry. The match index stays at ${last - 1}.`,
              `**Match.** ${late} has acknowledged the entry. Now the match index is ${last}, and the next index ${last + 1}.`,
            ],
          },
          result:
            "Each AppendEntries, even a heartbeat, names the index and term of the entry before the next index. A follower refuses if it lacks that entry. The leader lowers the next index until the logs match, and sends everything from there on. Only an accepted message tells the follower what is committed, so its cells were striped until then.",
        };
      },
      ({ leader, voters }) => ({
        text: `The leader, ${leader}, is cut off from the others just as it receives \`SET a 2\`.`,
        showsProgress: true,
        question: `What will ${leader} do with the write?`,
        ...choices(
          right("Append it to its log, but not commit it"),
          wrong(
            "Refuse it, for lack of a majority",
            "It cannot tell that it is cut off: the replies might only be late.",
          ),
          wrong(
            "Apply it now, and copy it later",
            "Only committed entries are applied, and that takes a second server.",
          ),
        ),
        action: `Isolate ${leader} and write`,
        run: async (lab) => {
          await lab.network("partition", without(leader, voters));
          await lab.send("SET a 2");
          await lab.settle();
        },
        result: (now) =>
          `The entry is in the log of ${leader}, striped, and its data still says \`a = 1\`. It still calls itself the leader, but of an old term: the others elected ${now.leader}, and the client repeated its write there. The logs now have different entries at the same index.`,
      }),
      ({ leader, voters, nodes, term }) => {
        const former = voters.find((id) => nodes[id].term < term) ?? "";
        return {
          text: `${leader} has had no reply from ${former}, so its numbers are still those of a new leader: match index 0, and a next index just after the log that it was elected with. Now the network is repaired.`,
          showsProgress: true,
          question: `What happens to the striped entry of ${former}?`,
          ...choices(
            wrong(
              "It is copied to the others",
              "Only the current leader sends entries, and it does not have this one.",
            ),
            right("It is overwritten"),
            wrong(
              "It stays, and the new entries follow it",
              "The same entries would then have different indexes on different servers.",
            ),
          ),
          action: "Repair the network",
          run: async (lab) => {
            await lab.network("heal");
            await lab.settle();
            await lab.until((now) => now.nodes[leader].match[former] === now.nodes[leader].last);
          },
          result:
            "Where logs conflict, the leader's log wins. The overwritten entry was never committed, so no client had been told that it was safe.",
        };
      },
      {
        bug: "entries-are-dropped-without-a-conflict",
        text: "Now a simulated cluster with a bug: a follower cuts its log off after the last entry of each AppendEntries, even if nothing conflicts. Some messages to s2 are delayed.",
        question: "What is the worst that can follow?",
        ...choices(
          wrong("A delay, until the leader resends", "The leader may crash first, after it has confirmed the write."),
          right("A write is lost after the client got its OK"),
          wrong(
            "Nothing: s2 refuses late messages",
            "A late message has the right term, and s2 has the entry before it.",
          ),
        ),
        result:
          "An acknowledgement is a promise, and s1 had counted on it. A follower may delete entries only where they conflict with the leader's.",
      },
      exercises.CATCHING_UP,
    ],
  },
  {
    summary: "Why a new leader always has every committed entry.",
    puzzle: "any-log-is-good-enough",
    prepare: (lab) => lab.execute("SET a 1"),
    steps: [
      {
        text: `Entries flow only from the leader to the followers. That is safe only if a new leader already has every committed entry.

The voters make sure of it: a server refuses its vote if the candidate's log is less **up-to-date** than its own. The log whose last entry has the higher term is more up-to-date. If the terms are equal, the longer log is.`,
      },
      ({ leader, followers: [stale, other] }) => ({
        text: `${stale} crashes, a client sends \`SET a 2\`, and then the leader, ${leader}, crashes, too.`,
        question: `What will ${other}, which has every entry, do?`,
        ...choices(
          wrong("Lead, because it has the best log", "No server leads without the votes of a majority."),
          wrong("Wait until a leader is back", "Its timer runs out, whether the others run or not."),
          right("Start elections, and win none"),
        ),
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
          showsVotes: true,
          question: "Which server will be elected?",
          ...choices(
            right(`${complete}, even if ${stale} asks first`),
            wrong(
              "The one whose timer runs out first",
              `Asking first does not help ${stale}: it needs the vote of ${complete}.`,
            ),
            wrong(
              "Neither, as their logs differ",
              "A voter needs no equal log. It accepts one that is ahead of its own.",
            ),
          ),
          action: `Start ${stale}`,
          run: (lab) => lab.act("start", stale).then(() => lab.settle()),
          result: `Both logs ended in the same term, so ${complete} would refuse the shorter one, and only it could win. A committed entry is on a majority, so every winner needs the vote of a server that has it. That server refuses each log that is less up-to-date than its own.`,
        };
      },
      {
        bug: "any-log-is-good-enough",
        showsVotes: true,
        text: "Now a simulated cluster with a bug: voters do not compare logs. While s1 was cut off, it appended three entries in term 1, and s2 committed two in term 2. Soon s1 will ask for votes.",
        question: "Which log is more up-to-date?",
        ...choices(
          wrong(
            "That of s1: four entries, the last from term 1",
            "A leader that is cut off can append any number of entries.",
          ),
          right("That of s2: three entries, the last from term 2"),
          wrong(
            "Neither: each has entries that the other lacks",
            "Only the last entries are compared, and those of different terms never tie.",
          ),
        ),
        result: "The term counts first, so correct voters would have refused s1, although its log was longer.",
      },
      exercises.STALE_CANDIDATE,
    ],
  },
  {
    summary: "The rule that many first implementations miss.",
    puzzle: "entries-of-older-terms-are-committed-by-counting",
    prepare: (lab) => lab.execute("SET a 1"),
    steps: [
      {
        text: `In lesson 2, an entry was committed once the leader that created it had it stored on a majority. A later leader cannot conclude the same: an entry of an **older** term can be on a majority and still be overwritten.

So a leader counts copies only for entries of its own term. When one of them is committed, all entries before it are committed with it.`,
      },
      ({ leader, followers: [next] }) => ({
        text: `${leader} tells ${next} to take over, so ${next} starts an election at once. No client sends another write.`,
        question: "What will happen to the logs?",
        ...choices(
          wrong(
            "Nothing, until a client writes",
            "Entries of older terms could then stay uncommitted for as long as no client writes.",
          ),
          wrong("Their entries get the new term", "An entry keeps its term forever: logs are compared by it."),
          right("They grow by one entry"),
        ),
        action: `Make ${next} the leader`,
        run: (lab) => lab.request("POST", "v1/leader:transfer", { to: next }).then(() => lab.settle()),
        result:
          "A new leader starts by appending an empty entry, a **no-op**. That gives it an entry of its own term to commit, even if no client ever writes.",
      }),
      ({ leader, followers, voters }) => ({
        text: `${followers[0]} crashes, and the network fails just as ${leader} receives \`SET a 2\`.`,
        question: `What will ${leader} have a few seconds later?`,
        ...choices(
          right("The new entry, and `a = 1`"),
          wrong("The new entry, and `a = 2`", "One copy of three commits nothing, so the entry is not applied."),
          wrong("No new entry, and `a = 1`", "A leader never deletes entries from its own log."),
        ),
        action: "Break it and write",
        run: async (lab) => {
          await lab.act("kill", followers[0]);
          await lab.network("partition", apart(voters));
          await lab.send("SET a 2");
          await lab.until((now) => now.isElecting);
        },
        result: `The entry is only in the log of ${leader}, and ${followers[1]} has already begun a new term. Any future leader will see it as an entry of an older term.`,
      }),
      {
        text: "The network is repaired. Both running servers have logs that end in the same term. The one with the striped entry has the longer log, so it will win the election.",
        question: "When will that old entry be committed?",
        ...choices(
          wrong(
            "As soon as both servers have it",
            "Copies of an entry from an older term do not count, as the next step shows.",
          ),
          right("When both servers have the no-op after it"),
          wrong("Never: the next leader discards it", "A leader never deletes entries from its own log."),
        ),
        action: "Repair the network",
        run: (lab) => lab.network("heal").then(() => lab.settle()),
        result: (now) =>
          `${now.leader} appended a no-op in term ${now.term}, and committed both entries together. Usually they travel in one message, so the rule costs little time.`,
      },
      {
        bug: "entries-of-older-terms-are-committed-by-counting",
        text: "Now a simulated cluster with a bug: leaders also count copies of older entries. The story follows Figure 8 of the paper. s1 appends entry 2 in term 1, and crashes. s5 wins term 2, appends a different entry 2, and crashes. Then s1 wins term 3, and copies its old entry to a majority.",
        question: "s1 crashes at that moment, and s5 returns. What can s5 do?",
        ...choices(
          wrong(
            "Only follow, as it lacks that entry",
            "Voters compare only the last entries, and term 2 beats term 1.",
          ),
          wrong("Win, and fetch it from the voters", "A leader never takes entries from its followers."),
          right("Win, and overwrite it"),
        ),
        result:
          "A majority had the entry, and it was still lost. An entry of term 3 on a majority would have kept s5 from winning, so s1 had to wait for that.",
      },
      exercises.OLD_ENTRY,
    ],
  },
  {
    summary: "What survives a power failure, and why it has to.",
    scene: "a-vote-is-not-saved",
    prepare: (lab) => lab.execute("SET a 1"),
    steps: [
      {
        text: `A vote is a promise not to vote for another candidate in the same term. An acknowledgement is a promise to keep an entry, unless a later leader replaces it. A server must keep both promises even if it crashes.

So it saves three things to disk before it sends a reply that depends on them: its **term**, its **vote**, and its **log**. It can rebuild everything else.`,
      },
      ({ voters, leader, followers }) => ({
        text: `All three servers have \`a = 1\`. Now the power fails, and only ${voters[0]} starts again.`,
        question: `What will ${voters[0]} have?`,
        ...choices(
          wrong(
            "Its log, and the data rebuilt from it",
            "A log may end with entries that were never committed, so it cannot simply be replayed.",
          ),
          right("Its log, but no data for now"),
          wrong("Its data, but nothing in its log", "It is the log that is saved: the data can be computed from it."),
        ),
        action: "Cut the power",
        run: async (lab) => {
          await lab.act("kill", ...followers, leader); // The leader is last, so that no election begins.
          await lab.act("start", voters[0]);
          await lab.until((now) => now.running.length > 0, 1);
        },
        result: `The log came back from the disk, but the data was only in memory. ${voters[0]} cannot apply its entries yet, because its commit index is not saved either: it has to learn from a leader which entries are committed. (The dashed boxes show what the others had before the failure.)`,
      }),
      ({ down, nodes }) => ({
        // The server that runs may have raised its term since then, by starting an election.
        text: `Now ${listed(down)} start, too. The last term before the power failure was ${nodes[down[0]].term}.`,
        question: "Which term will the next leader have?",
        ...choices(
          right("A higher one, after an election"),
          wrong("The same: the old leader resumes", "The role is not saved: every server starts as a follower."),
          wrong("Term 1: the count starts again", "Terms never go back, or one term could get a second leader."),
        ),
        action: "Start the others",
        run: (lab) => lab.act("start", ...down).then(() => lab.until((now) => now.isSettled && !now.down.length)),
        result: (now) =>
          `The servers remembered their term and their votes, so ${now.leader} needed a new term, ${now.term}. Once its no-op was committed, all three replayed their logs, and \`a = 1\` is back.`,
      }),
      {
        bug: "a-disk-forgets-the-vote",
        showsVotes: true,
        text: "Now a simulated cluster with a bug: servers save their term and their log, but not their vote. s2 votes for s1 in term 1, and restarts right afterwards.",
        question: "What is the worst that can follow?",
        ...choices(
          wrong("s1 loses that vote, and steps down", "A vote that has been counted is never taken back."),
          wrong("Nothing: s2 knows the term", "The term does not tell s2 whether it has voted in it."),
          right("A second server becomes the leader of term 1"),
        ),
        result:
          "One vote per term must hold across restarts. Most tests miss this bug, because it needs a crash at exactly that moment.",
      },
      exercises.POWER_FAILURE,
    ],
  },
  {
    summary: "Timing decides who leads and what gets committed, but never undoes a commit.",
    scene: "election-timeouts-are-all-alike",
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
        text: `The leader, ${leader}, keeps running, but each message to or from it now takes three seconds.`,
        question: "What will the followers do?",
        ...choices(
          wrong("Keep following: no message is lost", "Their timers run out before the next message arrives."),
          right("Elect a new leader"),
          wrong("Lengthen their timeouts", "Raft's timeouts do not adapt to the network."),
        ),
        action: `Slow ${leader} down`,
        run: async (lab) => {
          await lab.network("slow", { node: leader, ms: 3000 });
          await lab.until(
            ({ nodes, leader: next }) => ![leader, ""].includes(next) && nodes[next].commit === nodes[next].last,
          );
        },
        result: (now) => {
          const stillClaims = now.nodes[leader].role === "leader";
          const star = stillClaims ? ` ${leader} keeps its star until a message with the new term reaches it.` : "";
          return `${now.leader} leads now.${star} A server cannot tell a slow leader from a dead one: it only knows how long it has waited. No data was lost.`;
        },
      }),
      {
        text: "The network gets fast again. Then the leader crashes, and both followers miss the same heartbeat.",
        showsVotes: true,
        question: "Which of them will start the election?",
        ...choices(
          wrong("The one with the more up-to-date log", "Logs decide who can win, but not who starts."),
          wrong("Both, at the same moment", "Their timers started together, but have different lengths."),
          right("The one with the shorter timeout"),
        ),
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
        showsVotes: true,
        text: "Now a simulated cluster with a bug: all servers have exactly the same timeout, and start together.",
        question: "How many leaders will be elected in four terms?",
        ...choices(
          right("None: every term ends in a tie"),
          wrong("One: the lowest name wins a tie", "Raft has no rule for ties. It relies on chance to avoid them."),
          wrong("Four: one in each term", "A term has at most one leader, and may have none."),
        ),
        result:
          "This can go on forever. No data is at risk, but nothing ever gets done. The bug breaks **liveness**, not safety.",
      },
      exercises.SLOW_NETWORK,
    ],
  },
];
