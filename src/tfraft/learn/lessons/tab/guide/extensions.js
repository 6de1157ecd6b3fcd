/** Lessons 7 to 12: what real systems add to the basic algorithm. Their titles are those of docs/tutorial. */

import * as exercises from "./exercises.js";
import { apart, choices, listed, right, without, wrong } from "./steps.js";

/** @type {import("./steps.js").Lesson[]} */
export const EXTENSIONS = [
  {
    summary: "Changing the leader without waiting for a timeout.",
    scene: "a-transfer-is-answered-when-it-begins",
    steps: [
      {
        text: `If a leader just stops, the others notice only after an election timeout, and clients have to wait. A leader that stops on purpose, say for an upgrade, can do better.

It holds back new writes, brings one follower up to date, and sends it a **TimeoutNow** message, which says “take over”.

From this lesson on, the servers run all of tf-raft, with faster timers: a server “asks first” for pre-votes before an election (lesson 9), and a leader that loses its majority steps down.`,
      },
      ({ leader, followers: [next] }) => ({
        text: `An operator asks ${leader} to hand the leadership over to ${next}.`,
        showsVotes: true,
        question: `How does ${next} become the leader?`,
        ...choices(
          wrong("It takes over the current term", "A term never has a second leader."),
          wrong(
            `${leader} appoints it for the next term`,
            "Only votes can rule out that another server wins that term.",
          ),
          right("It asks for votes, and wins an ordinary election"),
        ),
        action: `Make ${next} the leader`,
        run: (lab) => lab.request("POST", "v1/leader:transfer", { to: next }).then(() => lab.settle()),
        result: (now) =>
          `TimeoutNow made ${next} a candidate at once, and it won term ${now.term} by the usual rules. A transfer only skips the waiting, so it adds no new risk.`,
      }),
      ({ leader }) => ({
        text: `Now ${leader} is shut down cleanly, instead of being killed.`,
        question: "How long will the cluster be without a leader?",
        ...choices(
          right("While a few messages travel"),
          wrong("Until a timer runs out", "That is the cost of a crash. A clean stop begins with a transfer."),
          wrong(
            "Not at all: the two leaders overlap",
            "The old leader steps down when it sees the new term, usually before its successor has won.",
          ),
        ),
        action: `Stop ${leader}`,
        run: (lab) => lab.act("stop", leader).then(() => lab.settle()),
        result: (now) => `${leader} handed over to ${now.leader} before it stopped, so no timer had to run out.`,
      }),
      {
        bug: "a-transfer-is-answered-when-it-begins",
        text: "Now a simulated cluster with a bug: the leader confirms a transfer as soon as it is requested. An operator asks s1 to hand over to s2. The message that tells s2 to take over will be lost.",
        question: "The operator gets the OK, and switches s1 off. What do clients notice?",
        ...choices(
          wrong("Nothing: s2 leads", "The OK only meant that s1 had begun. s2 has never been told to take over."),
          right("Writes fail until a timer runs out"),
          wrong("Confirmed writes are lost", "Those are on a majority, as after any crash of a leader."),
        ),
        result:
          "That is the outage that a transfer should avoid. Correct code replies only when another server leads, or reports that the transfer has failed.",
      },
      exercises.ROLLING_UPGRADE,
    ],
  },
  {
    summary: "Adding and removing servers while the cluster works.",
    puzzle: "a-change-needs-no-entry-of-the-term",
    prepare: (lab) => lab.execute("SET a 1"),
    steps: [
      {
        text: `The list of voters, called the **configuration**, is itself an entry in the log. A server uses the latest one in its log, committed or not, so for a moment some use the old list and some the new one.

So only **one** server is added or removed at a time: every majority of the old list then overlaps with every majority of the new one. And a leader starts a change only when the previous one is committed, and so is an entry of its **own term**. Otherwise its change could compete with one of an earlier leader that it has never seen.

(Ongaro added the last rule in 2015, as a correction to the dissertation. The paper uses another method, joint consensus.)`,
      },
      {
        text: "A fourth server joins, with an empty log.",
        question: "When does it get a vote?",
        ...choices(
          wrong(
            "At once, so that it can get the log",
            "It needs no vote for that, and as a voter with an empty log it could hold up commits.",
          ),
          right("When it has caught up"),
          wrong("When the next term begins", "A change needs no election: it is an entry in the log."),
        ),
        action: "Add a server",
        run: (lab) => lab.request("POST", "v1/nodes", {}).then(() => lab.settle()),
        result:
          "It first received the log without a vote, as a **learner**, so that the cluster never had to wait for it. Then the leader appended the new configuration, the round cell with a C.",
      },
      ({ leader, followers }) => ({
        text: `Now there are four voters, and ${listed(followers.slice(0, 2))} crash.`,
        question: "What can the other two do?",
        ...choices(
          wrong(
            "Everything: half of the voters are left",
            "Two halves could decide differently, so a majority is more than half.",
          ),
          wrong("Commit writes, as one is the leader", "The leader now needs three copies of each entry."),
          right("Neither commit nor elect"),
        ),
        action: "Kill two servers",
        run: (lab) => lab.act("kill", ...followers.slice(0, 2)).then(() => lab.until((now) => now.isLeaderless)),
        result: `${leader} reaches no majority, and has stepped down. Neither server gets enough pre-votes to start an election. A majority of four is three, so four servers survive no more failures than three do. That is why clusters usually have an odd number of servers.`,
      }),
      ({ down }) => ({
        text: `Both start again, and the operator removes ${down[0]}.`,
        question: "How many failures can the cluster survive afterwards?",
        ...choices(
          wrong(
            `None: ${down[0]} counts as the one failure`,
            `Majorities are counted in the new configuration, which does not have ${down[0]}.`,
          ),
          right("One: as many as with four servers"),
          wrong("Two: the quorum is smaller", "The quorum shrinks by one, but so does the cluster."),
        ),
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
        text: "Now a simulated cluster with a bug: the leader accepts a second change of the configuration before the first one is committed. s1 is cut off, and is asked to remove s2, and then s3.",
        question: "What can s1 do while it is cut off?",
        ...choices(
          right("Remove both, and commit writes alone"),
          wrong(
            "Nothing: no change can be committed",
            "A configuration applies as soon as it is in the log, and the second one needs only s1.",
          ),
          wrong("Remove s2, but never the last other voter", "Raft allows a cluster of one server."),
        ),
        result:
          "s1 alone is a majority of the newest configuration, and s2 and s3 are a majority of the oldest. A change must wait until the previous one is committed.",
      },
      exercises.LARGER_CLUSTER,
    ],
  },
  {
    summary: "How PreVote protects a working leader.",
    scene: "a-leader-that-is-heard-is-not-protected",
    steps: [
      {
        text: `A server that is cut off gets no heartbeats. In the basic Raft of lessons 1 to 6, it starts one election after another, each with a higher term. On its return, that term forces a perfectly good leader to step down.

Two rules prevent this. With **PreVote**, a server first asks whether it would win. And a server that has recently heard from a leader refuses to vote.`,
      },
      ({ followers: [follower], voters, term }) => ({
        text: `${follower} is cut off for about ten election timeouts. It is in term ${term} now.`,
        question: "Which term will it be in afterwards?",
        ...choices(
          right(`Term ${term}, as it is now`),
          wrong(
            `Term ${term + 1}, waiting for votes`,
            "It asks about that term, but enters it only if a majority agrees.",
          ),
          wrong(`About term ${term + 10}`, "That happens without PreVote, when each timeout starts a new term."),
        ),
        action: `Isolate ${follower}`,
        run: (lab) => lab.network("partition", without(follower, voters)).then(() => lab.wait(2.5)),
        result: `${follower} keeps asking for pre-votes, which the dashed outline shows. It gets no replies, so it never starts a real election.`,
      }),
      ({ leader }) => ({
        text: "The network is repaired, and its messages arrive again.",
        question: "What will the returning server do?",
        ...choices(
          wrong("Win, as its log is complete", "A complete log is not enough while the others hear from their leader."),
          wrong(
            `Force an election, which ${leader} wins`,
            "Only a higher term could force one, and its term has not grown.",
          ),
          right(`Follow ${leader} again, in the same term`),
        ),
        action: "Repair the network",
        run: (lab) => lab.network("heal").then(() => lab.wait(1)),
        result: "The next heartbeat turned the returning server back into a follower. Clients noticed nothing.",
      }),
      {
        bug: "a-leader-that-is-heard-is-not-protected",
        showsVotes: true,
        text: "Now a simulated cluster with neither rule. Only the link between the leader, s1, and s3 is broken, so s3 starts an election.",
        question: "s2 still gets heartbeats from s1. How will it answer s3?",
        ...choices(
          wrong("No, because it has a leader", "That is the missing rule. In basic Raft, a higher term always counts."),
          wrong("No, because it has voted for s1", "That vote was for term 1, and each term brings a new vote."),
          right("Yes, and it leaves the term of s1"),
          wrong("Yes, but it keeps following s1", "After its vote in term 2, it refuses all messages of term 1."),
        ),
        result:
          "s3 has a higher term and an up-to-date log, which is all that the basic algorithm asks for. With the second rule, s2 would have refused.",
      },
      exercises.NEEDED_ELECTION,
    ],
  },
  {
    summary: "Discarding old entries, and catching up without them.",
    scene: "a-snapshot-goes-backwards",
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
        question: "What does a snapshot need besides `a = 2`?",
        ...choices(
          wrong("Nothing else", "The log that follows must still be checked against the entry before it."),
          wrong("The commands that led there", "Then it would be as large as the log."),
          right("An index and a term"),
        ),
        action: "Take snapshots",
        run: (lab) =>
          lab.act("snapshot", ...running).then(() => lab.until(({ nodes }) => nodes[leader].first > 1, 0.5)),
        result:
          "The blank cells are discarded entries. A snapshot holds the current data, plus the index and term of the last entry that it replaces, which the next AppendEntries is checked against. It also keeps the configuration.",
      }),
      ({ down }) => ({
        text: `${down[0]} starts again. The entries that it has missed no longer exist anywhere.`,
        question: "What will the leader do?",
        ...choices(
          right("Send its snapshot instead"),
          wrong(
            "Send only the entries that it still has",
            `${down[0]} would refuse them, because it lacks the entry before them.`,
          ),
          wrong("Rebuild the entries from its data", "The data has only the result: nothing in it recalls `SET a 1`."),
        ),
        action: `Start ${down[0]}`,
        run: (lab) => lab.act("start", ...down).then(() => lab.until((now) => now.isSettled && !now.down.length)),
        result: `The leader sent an **InstallSnapshot** message. ${down[0]} now has \`a = 2\`, although it never saw either command.`,
      }),
      {
        bug: "a-snapshot-goes-backwards",
        showsProgress: true,
        text: "Now a simulated cluster with a bug: a follower installs every snapshot that it receives. One copy of a snapshot takes three seconds to reach s3, which gets newer entries in the meantime.",
        question: "What harm does the late copy do?",
        ...choices(
          wrong(
            "None: it holds only committed data",
            "That data is correct, but older than what s3 has acknowledged since.",
          ),
          right("s3 forgets entries that it has acknowledged"),
          wrong("s3 falls back to an older term", "The term is not part of what a snapshot replaces."),
        ),
        result:
          "s3 threw away entries that it had acknowledged. A follower that has a snapshot's last entry must keep the entries after it. tf-raft ignores a snapshot that ends at or before its commit index.",
      },
      exercises.SENT_SNAPSHOT,
    ],
  },
  {
    summary: "Why a client can safely repeat a request.",
    scene: "a-response-is-not-stored",
    prepare: (lab) => lab.execute("SET visits 0"),
    steps: [
      {
        text: `A client sends \`INCR visits\`, which adds one to a counter, and gets no reply. Was the request lost, or only the reply? If the client gives up, the visit may be missing. If it tries again, the visit may count twice.

So each client opens a **session** and numbers its requests. The servers remember the reply to each number, as part of the replicated data.`,
      },
      ({ leader, followers }) => ({
        text: `The counter is 0. ${leader} will replicate \`INCR visits\`, but the network loses all messages to it, including the acknowledgements. So it never replies. The client then repeats the request at the next leader.`,
        question: "What will the counter be?",
        ...choices(
          wrong(
            "0: an unconfirmed entry is dropped",
            "The next leader has the entry, and a leader never deletes its own entries.",
          ),
          right("1: the repetition is not executed"),
          wrong(
            "2: the next leader sees a new request",
            "Sessions are replicated, so the next leader knows the number.",
          ),
        ),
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
        question: "What will the counter be now?",
        ...choices(
          wrong("1: it is taken for a repetition", "Two equal commands can be two real visits."),
          right("2: it is executed like the first one"),
          wrong("3: the old leader adds its visit, too", "Its entry is the very one that the others have executed."),
        ),
        action: "Count another visit",
        run: (lab) => lab.network("heal").then(() => lab.execute("INCR visits")),
        result: "A new request has a new number. The servers compare numbers, never the commands themselves.",
      },
      {
        bug: "a-response-is-not-stored",
        text: "Now a simulated cluster with a bug: the servers do not store replies. A client sends a request twice, with the same number.",
        question: "What does Raft itself do with the second copy?",
        ...choices(
          right("It commits it like any other entry"),
          wrong("The leader finds the first, and drops it", "Raft does not look into commands."),
          wrong("The followers refuse it", "It has an index of its own, so it conflicts with nothing."),
        ),
        result:
          "Both copies were committed, and both were executed. Raft only makes the logs equal. Even correct servers append a repetition if they have no reply for it yet, so they check the number again when they apply an entry.",
      },
      exercises.REPEATED_REQUEST,
    ],
  },
  {
    summary: "Why even the leader has to ask before it answers.",
    puzzle: "reads-ask-nobody",
    prepare: (lab) => lab.execute("SET a 1"),
    steps: [
      {
        text: `Which server may answer a read? A follower may be behind. Even the leader may be out of date, if another one has been elected without its knowledge.

Reads and writes are **linearizable** if each seems to happen at one moment between its request and its reply, as on a single server. So a read sees every write that was confirmed before it began, and every write that an earlier read has returned, confirmed or not.`,
      },
      ({ leader }) => ({
        text: "All servers have `a = 1`, and a client sends `GET a`.",
        question: "What does this leader do before it answers?",
        ...choices(
          wrong(
            "It commits the read as an entry",
            "That would be correct, but a read changes nothing, and there is a cheaper way.",
          ),
          wrong("It compares its value with the followers'", "Followers may be behind, so their values prove nothing."),
          right("It exchanges heartbeats with a majority"),
        ),
        action: "Read the value",
        write: {
          command: "GET a",
          isRead: true,
          sentences: [
            `**Round.** ${leader} has the value, but does not answer yet. It sends new heartbeats, to check that it still leads.`,
            `**Confirmation.** The followers are still in its term. With one such reply, ${leader} has a majority, and may answer.`,
          ],
        },
        result:
          "The logs are unchanged. The leader noted its commit index, checked with one round of heartbeats that a majority still follows it, and replied with `1` from data that includes that index.",
      }),
      ({ leader, voters }) => ({
        text: `Now every link fails, just as ${leader} receives another \`GET a\`. It is still the leader, and it has the value.`,
        question: "What will the client get?",
        ...choices(
          wrong("`1`, which is still the right value", "A leader may answer only with what it can be sure of."),
          right("No answer for the time being"),
          wrong("`1`, marked as old", "A client gets old data only if it asks for that."),
        ),
        action: "Cut the network and read",
        run: async (lab) => {
          await lab.network("partition", apart(voters));
          await lab.send("GET a");
          await lab.until((now) => now.isLeaderless, 1);
        },
        result: `You can see that 1 is still correct, but ${leader} cannot. For all it knows, the other two have elected a leader and confirmed \`SET a 2\` to another client. After an election timeout without a majority, ${leader} has stepped down.`,
      }),
      {
        text: "The client is still waiting, and the network is repaired.",
        question: "What has to happen before the read is answered?",
        ...choices(
          right("An election, and then a commit"),
          wrong("Only an election", "The winner's commit index may be behind that of its predecessor."),
          wrong("Only a round of heartbeats", "There is no leader that could send them."),
        ),
        action: "Repair the network",
        run: (lab) => lab.network("heal").then(() => lab.settle()),
        result: (now) =>
          `A new leader has every committed entry, but does not know yet which ones they are. ${now.leader} found out by committing its no-op, and then replied with \`1\`.`,
      },
      {
        bug: "reads-ask-nobody",
        text: "Now a simulated cluster with a bug: the leader answers reads from its own data, without asking the others. s1 is cut off, and the others elect a leader that confirms `SET a 2`.",
        question: "What does the client get if it then reads at s1?",
        ...choices(
          wrong("`2`: s1 passes the read on", "s1 knows of no other leader, and could not reach it."),
          wrong("An error: s1 was deposed", "No message has told s1 about the election."),
          right("`1`: s1 still acts as leader"),
        ),
        result:
          "The read began after `SET a 2` was confirmed, and missed it. As long as the leader stays the same, the value is right, which is why ordinary tests miss this bug.",
      },
      exercises.FRESH_READ,
    ],
  },
];
