/** A three-minute introduction, for readers who know none of the terms. */

import { choices, listed, right, without, wrong } from "./steps.js";

/** @type {import("./steps.js").Lesson} */
export const INTRODUCTION = {
  summary: "",
  // A client's first write opens its session, which would come before the order.
  prepare: (lab) => lab.request("POST", "v1/commands", { command: ["DEL", "order1"] }).then(() => lab.settle()),
  steps: [
    {
      text: `A shop keeps its orders on one computer. When that computer fails, the shop has to close, and the orders may be lost.

So the shop uses three computers, and each one stores all orders. This is called **replication**. But now the three have to agree on which orders there are, and in what sequence.

**Raft** is an algorithm that reaches this agreement even while computers fail. You are about to break three real servers, which were started just for this page. Take your time: they are paused while you read.`,
    },
    ({ leader, followers: [fast, slow], nodes }) => ({
      text: `The picture shows the three **servers**, and the box beside each shows its data. **${leader}**, the one with the star, is the **leader**: all changes go through it. The other two are **followers**.

A customer orders a cake, so the shop's program, the **client**, sends \`SET order1 cake\`. Just then, the network to ${slow} becomes slow.`,
      question: "When will the client get its OK?",
      ...choices(
        wrong("As soon as the leader has the order", "The order would then be lost if the leader failed."),
        right("When two of the three servers have the order"),
        wrong("Only when all three have it", "One slow or broken server would then stop the shop."),
      ),
      action: "Send the order",
      write: {
        command: "SET order1 cake",
        slow,
        sentences: [
          `**Request.** ${leader} notes the order in its **log**, a numbered list of changes, and does not answer yet. It is **entry** ${nodes[leader].last + 1}, after those from the start-up.`,
          `**Acknowledgement.** ${fast} has noted its copy, and tells ${leader} so. The copy for ${slow} is still on its way.`,
          `**Commit.** ${leader} now knows that two of three have the order. That makes it final, and ${leader} adds it to its data.`,
          `**Reply.** The client gets its OK, although ${slow} does not have the order yet.`,
        ],
      },
      result: `Two of three were enough for the OK: ${leader} did not wait for ${slow}. Then it told the followers that the order is final, and all three boxes now show it. The shop can lose any one server without losing the order.

The order was not entry 1, because the log began with an empty entry of the leader, one that registered the client, and one that cleared \`order1\`.`,
    }),
    ({ leader, term }) => ({
      text: `The leader keeps sending **heartbeats**, the small hearts. The ring around each follower is a timer, and every heartbeat resets it.

Now ${leader} crashes without warning.`,
      showsVotes: true,
      question: "What will the other two servers do?",
      ...choices(
        wrong(`Wait until ${leader} is back`, "They cannot know whether it will ever be back."),
        wrong(`Follow a deputy that ${leader} has named`, "A deputy could have failed, too, so Raft has none."),
        right("Hold a vote"),
      ),
      action: `Kill ${leader}`,
      run: (lab) => lab.act("kill", leader).then(() => lab.settle()),
      result: (
        now,
      ) => `The heartbeats stopped, so a timer ran out and started an **election**. ${now.leader} won with its own vote and that of ${now.followers[0]}: two of three are a **majority**.

Each election starts a new **term**, shown as a number and a colour. It was term ${term}, and now it is term ${now.term}.`,
    }),
    ({ down, running }) => ({
      text: `${down[0]} is still down, and the next customer orders bread: \`SET order2 bread\`.`,
      question: "What will happen to that order?",
      ...choices(
        right("It is confirmed without delay"),
        wrong(`It waits until ${down[0]} is back`, "The first order did not wait for a third copy, either."),
        wrong(
          "It is noted, but is not final yet",
          "Two copies make it final, whether the third server is slow or down.",
        ),
      ),
      action: "Send the order",
      run: (lab) => lab.execute("SET order2 bread"),
      result: `The leader confirms a new order as soon as a majority has stored it. ${listed(running)} now have both orders, while ${down[0]} has only the first.`,
    }),
    ({ leader, followers, voters }) => ({
      text: `It gets worse: the network between ${leader} and ${followers[0]} fails. Both keep running, but cannot reach each other. At that moment, a customer sends \`SET order3 tea\` to the leader.`,
      question: "What will the customer get?",
      ...choices(
        wrong("An OK from the leader", "Even the leader cannot confirm an order alone."),
        right("No answer for now"),
        wrong("A final refusal", "The order may still reach a second server, so a refusal could turn out to be false."),
      ),
      action: "Cut the network and order",
      run: async (lab) => {
        await lab.network("partition", without(leader, voters));
        await lab.send("SET order3 tea");
        await lab.until((now) => now.isElecting);
      },
      result: `The customer is still waiting, and that is intended. ${leader} has noted the order in its log, but cannot get it to a majority. ${followers[0]} misses the heartbeats and asks for votes, but cannot get a majority either.

If a server could decide alone, both could accept different orders, and there would be no way to tell which are right.`,
    }),
    {
      text: "Now the network between the two servers is repaired.",
      question: "What will happen to the order for tea?",
      ...choices(
        wrong("It is dropped, because of the election", "A server that wins an election keeps its whole log."),
        wrong("It waits for the third server", "Two servers are enough, once they reach each other."),
        right("It is copied to the second server, and confirmed"),
      ),
      action: "Repair the network",
      run: (lab) => lab.network("heal").then(() => lab.settle()),
      result: (now) =>
        `The two servers are a majority again. They elected ${now.leader}, stored the order, and sent the customer an \`OK\`. The failure cost time, but no data.`,
    },
    ({ down }) => ({
      text: `Finally, ${down[0]} is repaired, too. It used to be the leader, and it has missed two orders.`,
      question: `What will ${down[0]} do when it starts?`,
      ...choices(
        wrong("Take the lead back", "Its term is over, and its log is too old to win an election."),
        right("Follow, and get the two missed orders"),
        wrong("Follow, and get only future orders", "A log has no gaps: every server needs all changes, in sequence."),
      ),
      action: `Start ${down[0]}`,
      run: (lab) => lab.act("start", ...down).then(() => lab.until((now) => now.isSettled && !now.down.length)),
      result: (now) =>
        `${now.leader} sent it everything that it had missed. All three servers have the same data again.`,
    }),
    {
      text: `You have now seen the three ideas of Raft:

**Replication.** Every server gets a copy of the data. A confirmed change is on at least two of the three, so it survives the loss of any one.

**A leader** decides the sequence of changes. If it fails, the others elect a new one.

**A majority** has to agree to every change and every election. There cannot be two separate majorities, so the servers never make conflicting decisions.`,
    },
  ],
};
