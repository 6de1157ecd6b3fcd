/** Lessons 7 to 12: what real systems add to the basic algorithm. Their titles are those of docs/tutorial. */

import * as exercises from "./exercises.js";
import { apart, listed, without } from "./steps.js";

/** @type {import("./steps.js").Lesson[]} */
export const EXTENSIONS = [
  {
    summary: "Changing the leader without waiting for a timeout.",
    steps: [
      {
        text: `If a leader just stops, the others notice only after an election timeout, and clients have to wait. A leader that stops on purpose, say for an upgrade, can do better.

It holds back new writes, brings one follower up to date, and sends it a **TimeoutNow** message.

From this lesson on, the servers run all of tf-raft, with faster timers: a server “asks first” before an election (lesson 9), and a leader that loses its majority steps down.`,
      },
      ({ leader, followers: [next] }) => ({
        text: `An operator asks ${leader} to hand the leadership over to ${next}.`,
        question: `Does ${next} need an election?`,
        choices: [`No, ${leader} appoints it`, "Yes, but it does not wait for its timer"],
        right: 1,
        action: `Make ${next} the leader`,
        run: (lab) => lab.request("POST", "v1/leader:transfer", { to: next }).then(() => lab.settle()),
        result: (now) =>
          `TimeoutNow made ${next} a candidate at once, and it won term ${now.term} by the usual rules. A transfer only skips the waiting, so it adds no new risk.`,
      }),
      ({ leader }) => ({
        text: `Now ${leader} is shut down cleanly, instead of being killed.`,
        question: "How long will the cluster be without a leader?",
        choices: ["For the time of a few messages", "For an election timeout"],
        right: 0,
        action: `Stop ${leader}`,
        run: (lab) => lab.act("stop", leader).then(() => lab.settle()),
        result: (now) => `${leader} handed over to ${now.leader} before it stopped, so no timer had to run out.`,
      }),
      {
        bug: "a-transfer-is-answered-when-it-begins",
        text: "Now a simulated cluster with a bug: the leader confirms a transfer as soon as it is requested. An operator asks s1 to hand over to s2.",
        question: "Which server leads when the operator gets the confirmation?",
        choices: ["s1", "s2"],
        right: 0,
        result:
          "That is the outage that a transfer should avoid. Correct code replies only when another server leads, or reports that the transfer has failed.",
      },
      exercises.ROLLING_UPGRADE,
    ],
  },
  {
    summary: "Adding and removing servers while the cluster works.",
    prepare: (lab) => lab.execute("SET a 1"),
    steps: [
      {
        text: `The list of voters, called the **configuration**, is itself an entry in the log. It reaches the servers at different times, so for a moment some use the old list and some the new one.

That is safe if only **one** server is added or removed at a time: every majority of the old list then overlaps with every majority of the new one. (The paper describes another method, joint consensus.)`,
      },
      {
        text: "A fourth server joins, with an empty log.",
        question: "When does it get a vote?",
        choices: ["After it has caught up with the log", "Right away"],
        right: 0,
        action: "Add a server",
        run: (lab) => lab.request("POST", "v1/nodes", {}).then(() => lab.settle()),
        result:
          "It first received the log without a vote, so that the cluster never had to wait for it. Then the leader appended the new configuration, the round cell in the logs.",
      },
      ({ followers }) => ({
        text: `Three servers can survive one failure. Now there are four, and ${listed(followers.slice(0, 2))} crash.`,
        question: "Will the other two keep working?",
        choices: ["Yes, half of the servers are left", "No"],
        right: 1,
        action: "Kill two servers",
        run: (lab) => lab.act("kill", ...followers.slice(0, 2)).then(() => lab.until((now) => now.isLeaderless)),
        result:
          "A majority of four is three, so four servers survive no more failures than three do. That is why clusters usually have an odd number of servers.",
      }),
      ({ down }) => ({
        text: `Both start again, and the operator goes back to three servers by removing ${down[0]}.`,
        question: "How large is a quorum afterwards?",
        choices: ["Two", "Still three"],
        right: 0,
        action: `Start both, remove ${down[0]}`,
        run: async (lab) => {
          await lab.act("start", ...down);
          await lab.settle();
          await lab.request("DELETE", `v1/nodes/${down[0]}`);
          await lab.settle();
        },
        result: (now) =>
          `The voters are now ${listed(now.voters)}, and any two of them are a quorum. A crashed server still counts as a member, but a removed one does not.`,
      }),
      {
        bug: "two-changes-are-under-way-at-once",
        text: "Now a simulated cluster with a bug: the leader accepts a second change of the configuration before the first one is committed. s1 is cut off, and gets two requests.",
        question: "Do the majorities before and after two changes always overlap?",
        choices: ["Yes, each change concerns only one server", "No"],
        right: 1,
        result:
          "s1 alone is a majority of the newest configuration, and s2 and s3 are a majority of the oldest. A change must wait until the previous one is committed.",
      },
      exercises.LARGER_CLUSTER,
    ],
  },
  {
    summary: "How PreVote protects a working leader.",
    steps: [
      {
        text: `A server that is cut off gets no heartbeats. In the basic Raft of lessons 1 to 6, it starts one election after another, each with a higher term. On its return, that term forces a perfectly good leader to step down.

Two rules prevent this. With **PreVote**, a server first asks whether it would win. And a server that has recently heard from a leader refuses to vote.`,
      },
      ({ followers: [follower], voters, term }) => ({
        text: `${follower} is cut off for about ten election timeouts. It is in term ${term} now.`,
        question: "Which term will it be in afterwards?",
        choices: [`Still ${term}`, `About ${term + 10}`],
        right: 0,
        action: `Isolate ${follower}`,
        run: (lab) => lab.network("partition", without(follower, voters)).then(() => lab.wait(2.5)),
        result: `${follower} keeps asking for pre-votes, which the dashed outline shows. It gets no replies, so it never starts a real election.`,
      }),
      ({ leader }) => ({
        text: "The network is repaired, and its messages arrive again.",
        question: `Will ${leader} stay the leader?`,
        choices: ["Yes", "No, there will be an election"],
        right: 0,
        action: "Repair the network",
        run: (lab) => lab.network("heal").then(() => lab.wait(1)),
        result: "The next heartbeat turned the returning server back into a follower. Clients noticed nothing.",
      }),
      {
        bug: "a-leader-that-is-heard-is-not-protected",
        text: "Now a simulated cluster with neither rule. Only the link between the leader, s1, and s3 is broken, so s3 starts an election.",
        question: "s2 still gets heartbeats from s1. Will it vote for s3?",
        choices: ["Yes", "No"],
        right: 0,
        result:
          "s3 has a higher term and an up-to-date log, which is all that the basic algorithm asks for. With the second rule, s2 would have refused.",
      },
      exercises.NEEDED_ELECTION,
    ],
  },
  {
    summary: "Discarding old entries, and catching up without them.",
    prepare: async (lab) => {
      await lab.act("kill", lab.now.followers[0]);
      await lab.execute("SET a 1", "SET a 2");
    },
    steps: [
      {
        text: `A log that keeps every write fills the disk, and takes longer to replay every day. So from time to time, each server saves its data as a **snapshot**, and discards the entries that led to it.

In this cluster, one server crashes, and a client then sends \`SET a 1\` and \`SET a 2\`.`,
      },
      ({ leader, running }) => ({
        text: `${listed(running)} each take a snapshot.`,
        question: "What will the snapshots contain?",
        choices: ["Only the result, `a = 2`", "Both commands"],
        right: 0,
        action: "Take snapshots",
        run: (lab) =>
          lab.act("snapshot", ...running).then(() => lab.until(({ nodes }) => nodes[leader].first > 1, 0.5)),
        result:
          "The blank cells are discarded entries. A snapshot holds the current data, plus the index and term of the last entry that it replaces, which the next AppendEntries is checked against.",
      }),
      ({ down }) => ({
        text: `${down[0]} starts again. The entries that it has missed no longer exist anywhere.`,
        question: "What will the leader do?",
        choices: ["Rebuild the entries from its data", "Send its snapshot", `Remove ${down[0]} from the cluster`],
        right: 1,
        action: `Start ${down[0]}`,
        run: (lab) => lab.act("start", ...down).then(() => lab.until((now) => now.isSettled && !now.down.length)),
        result: `The leader sent an **InstallSnapshot** message. ${down[0]} now has \`a = 2\`, although it never saw either command.`,
      }),
      {
        bug: "a-snapshot-goes-backwards",
        text: "Now a simulated cluster with a bug: a follower installs every snapshot that it receives. One copy of a snapshot takes three seconds to reach s3, which gets newer entries in the meantime.",
        question: "What happens when the late copy arrives?",
        choices: ["Nothing, s3 has that data already", "s3 loses committed entries"],
        right: 1,
        result:
          "s3 threw away entries that it had acknowledged. A follower must ignore a snapshot that ends at or before its commit index.",
      },
      exercises.SENT_SNAPSHOT,
    ],
  },
  {
    summary: "Why a client can safely repeat a request.",
    prepare: (lab) => lab.execute("SET visits 0"),
    steps: [
      {
        text: `A client sends \`INCR visits\`, which adds one to a counter, and gets no reply. Was the request lost, or only the reply? If the client gives up, the visit may be missing. If it tries again, the visit may count twice.

So each client opens a **session** and numbers its requests. The servers remember the reply to each number, as part of the replicated data.`,
      },
      ({ leader, followers }) => ({
        text: `The counter is 0. ${leader} will replicate \`INCR visits\`, but the acknowledgements get lost, so it never replies. The client then repeats the request at the next leader.`,
        question: "What will the counter be?",
        choices: ["0", "1", "2"],
        right: 1,
        action: "Count a visit",
        run: async (lab) => {
          for (const from of followers) await lab.network("cut", { from, to: leader });
          await lab.send("INCR visits");
          await lab.settle();
        },
        result: (now) => {
          // Rarely, the repetition arrives before the new leader has committed the original.
          const repetition =
            exercises.incrementsIn(now).length === 1
              ? `so ${now.leader} returned the stored reply, and added no second entry.`
              : "but came before there was a reply to store. It became a second entry, for which the servers only looked up the reply.";
          return `${now.leader} had the entry from ${leader}, committed it along with its own no-op, and executed it: the counter is 1. The repeated request had the same session and number, ${repetition}`;
        },
      }),
      {
        text: "The network is repaired. The client counts another visit, with exactly the same command.",
        question: "Will it be taken for a repetition, too?",
        choices: ["Yes, the counter stays at 1", "No, the counter becomes 2"],
        right: 1,
        action: "Count another visit",
        run: (lab) => lab.network("heal").then(() => lab.execute("INCR visits")),
        result: "A new request has a new number. The servers compare numbers, never the commands themselves.",
      },
      {
        bug: "a-response-is-not-stored",
        text: "Now a simulated cluster with a bug: the servers do not store replies. A client sends a request twice, with the same number.",
        question: "Does Raft itself keep the duplicate out of the log?",
        choices: ["Yes", "No"],
        right: 1,
        result:
          "Both copies were committed, and both were executed. Raft only makes the logs equal. Even correct servers append a repetition if they have no reply for it yet, so they check the number again when they apply an entry.",
      },
      exercises.REPEATED_REQUEST,
    ],
  },
  {
    summary: "Why even the leader has to ask before it answers.",
    prepare: (lab) => lab.execute("SET a 1"),
    steps: [
      {
        text: `Which server may answer a read? A follower may be behind. Even the leader may be out of date, if another one has been elected without its knowledge.

A read is **linearizable** if it sees every write that was confirmed before the read began. Clients then cannot tell the cluster from a single server.`,
      },
      {
        text: "All servers have `a = 1`, and a client sends `GET a`.",
        question: "Will the read be added to the log?",
        choices: ["Yes, like every command", "No"],
        right: 1,
        action: "Read the value",
        run: (lab) => lab.execute("GET a").then(() => lab.wait(1)),
        result:
          "The logs are unchanged. The leader noted its commit index, checked with one round of heartbeats that a majority still follows it, and replied with `1`.",
      },
      ({ leader, voters }) => ({
        text: `Now every link fails, just as ${leader} receives another \`GET a\`. It is still the leader, and it has the value.`,
        question: "What will the client get?",
        choices: ["`1`", "No answer for now"],
        right: 1,
        action: "Cut the network and read",
        run: async (lab) => {
          await lab.network("partition", apart(voters));
          await lab.send("GET a");
          await lab.until((now) => now.isLeaderless, 1);
        },
        result: `You can see that 1 is still correct, but ${leader} cannot. For all it knows, the other two have elected a leader and confirmed \`SET a 2\` to another client. After an election timeout without a majority, ${leader} has stepped down. The votes for it that you see are from the earlier election.`,
      }),
      {
        text: "The client is still waiting, and the network is repaired.",
        question: "What has to happen before the read is answered?",
        choices: ["An election, and the commit of the new leader's no-op", "Only an election"],
        right: 0,
        action: "Repair the network",
        run: (lab) => lab.network("heal").then(() => lab.settle()),
        result: (now) =>
          `A new leader has every committed entry, but does not know yet which ones they are. ${now.leader} found out by committing its no-op, and then replied with \`1\`.`,
      },
      {
        bug: "reads-ask-nobody",
        text: "Now a simulated cluster with a bug: the leader answers reads from its own data, without asking the others. s1 is cut off, and the others elect a leader that confirms `SET a 2`.",
        question: "What does the client get if it then reads at s1?",
        choices: ["`2`", "`1`", "No answer"],
        right: 1,
        result:
          "The read began after `SET a 2` was confirmed, and missed it. Without a partition the value is always right, which is why ordinary tests miss this bug.",
      },
      exercises.FRESH_READ,
    ],
  },
];
