/** A three-minute introduction, for readers who know none of the terms. */

import { listed, without } from "./steps.js";

/** @type {import("./steps.js").Lesson} */
export const INTRODUCTION = {
  summary: "",
  steps: [
    {
      text: `A shop keeps its orders on one computer. When that computer fails, the shop has to close, and the orders may be lost.

So the shop uses three computers, and each one stores all orders. This is called **replication**. But now the three have to agree on which orders there are, and in what sequence.

**Raft** is an algorithm that reaches this agreement even while computers fail. You are about to break three real servers that run in this tab. Take your time: they are paused while you read.`,
    },
    ({ leader }) => ({
      text: `The picture shows the three **servers**, and the boxes below it show the data on each. **${leader}**, the one with the star, is the **leader**: all changes go through it. The other two are **followers**.

A customer orders a cake. The command for that is \`SET order1 cake\`.`,
      question: "Which servers will store the order?",
      choices: [`Only the leader, ${leader}`, "The leader and one follower", "All three"],
      right: 2,
      action: "Send the order",
      run: (lab) => lab.execute("SET order1 cake"),
      result: `${leader} sent the order to both followers, and all three boxes now show it. The shop can lose any one server without losing the order.`,
    }),
    ({ leader, term }) => ({
      text: `The leader keeps sending **heartbeats**, the small dots. The ring around each follower is a timer, and every heartbeat resets it.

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
        await lab.until((now) => now.isLeaderless, 1);
      },
      result: `The customer is still waiting, and that is intended. ${leader} wrote the order down in its **log**, but could not get it to a majority, so it stepped down.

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
