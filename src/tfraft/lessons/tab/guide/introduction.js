/** A three-minute introduction, for readers who know none of the terms. */

import { listed, without } from "./steps.js";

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
    ({ leader, followers: [fast, slow] }) => ({
      text: `The picture shows the three **servers**, and the box beside each shows its data. **${leader}**, the one with the star, is the **leader**: all changes go through it. The other two are **followers**.

A customer orders a cake, so the shop's program, the **client**, sends \`SET order1 cake\`. Just then, the network to ${slow} becomes slow.`,
      question: "When will the client get its OK?",
      choices: [
        "As soon as the leader has the order",
        "When two of the three servers have it",
        "Only when all three have it",
      ],
      right: 1,
      action: "Send the order",
      write: {
        command: "SET order1 cake",
        slow,
        sentences: [
          `**Request.** ${leader} notes the order as the next **entry** in its **log**, a numbered list of changes, but does not answer yet.`,
          `**Acknowledgement.** ${fast} has noted its copy, and tells ${leader} so. The copy for ${slow} is still on its way.`,
          `**Commit.** ${leader} now knows that two of three have the order. That makes it final, and ${leader} adds it to its data.`,
          `**Reply.** The client gets its OK, although ${slow} does not have the order yet.`,
        ],
      },
      result: `Two of three were enough for the OK: ${leader} did not wait for ${slow}. Then it told the followers that the order is final, and all three boxes now show it. The shop can lose any one server without losing the order.`,
    }),
    ({ leader, term }) => ({
      text: `The leader keeps sending **heartbeats**, the small hearts. The ring around each follower is a timer, and every heartbeat resets it.

Now ${leader} crashes without warning.`,
      question: "What will the other two servers do?",
      choices: [`Wait until ${leader} is back`, "Choose one of them as the new leader", "Both become leaders"],
      right: 1,
      action: `Kill ${leader}`,
      run: (lab) => lab.act("kill", leader).then(() => lab.settle()),
      result: (
        now,
      ) => `The heartbeats stopped, so a timer ran out and started an **election**. ${now.leader} won with its own vote and that of ${now.followers[0]}: two of three are a **majority**.

Each election starts a new **term**, shown as a number and a colour. It was term ${term}, and now it is term ${now.term}.`,
    }),
    ({ down, running }) => ({
      text: `${down[0]} is still down, and the next customer orders bread: \`SET order2 bread\`.`,
      question: "Can the shop take the order with two of its three servers?",
      choices: ["Yes", "No, it needs all three"],
      right: 0,
      action: "Send the order",
      run: (lab) => lab.execute("SET order2 bread"),
      result: `An order is confirmed as soon as a majority has stored it. ${listed(running)} now have both orders, while ${down[0]} has only the first.`,
    }),
    ({ leader, followers, voters }) => ({
      text: `It gets worse: the network between ${leader} and ${followers[0]} fails. Both keep running, but cannot reach each other. At that moment, a customer sends \`SET order3 tea\` to the leader.`,
      question: "What will the customer get?",
      choices: ["No answer for now", "A confirmation, because the leader is running"],
      right: 0,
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
      text: "The order for tea is still waiting. Now the network is repaired.",
      question: "What will happen to that order?",
      choices: ["It is stored on both servers and confirmed", "It is lost"],
      right: 0,
      action: "Repair the network",
      run: (lab) => lab.network("heal").then(() => lab.settle()),
      result: (now) =>
        `The two servers are a majority again. They elected ${now.leader}, stored the order, and sent the customer an \`OK\`. The failure cost time, but no data.`,
    },
    ({ down }) => ({
      text: `Finally, ${down[0]} is repaired, too. It used to be the leader, and it has missed two orders.`,
      question: `What will ${down[0]} do when it starts?`,
      choices: ["Lead again, with its old data", "Follow the new leader, and get the missing orders"],
      right: 1,
      action: `Start ${down[0]}`,
      run: (lab) => lab.act("start", ...down).then(() => lab.until((now) => now.isSettled && !now.down.length)),
      result: (now) =>
        `${now.leader} sent it everything that it had missed. All three servers have the same data again.`,
    }),
    {
      text: `You have now seen the three ideas of Raft:

**Replication.** Every server has all the data, so a failure loses nothing.

**A leader** decides the sequence of changes. If it fails, the others elect a new one.

**A majority** has to agree to every change and every election. There cannot be two separate majorities, so the servers never make conflicting decisions.`,
    },
  ],
};
