/** The sections and their ideas. Written by tests/scenarios from src/tfraft/trace/sections.py. */
export const SECTIONS = [
  {
    number: "2.1",
    title: "Achieving fault tolerance with replicated state machines",
    idea: "Every server executes the same commands in the same order, so all of them reach the same state. Raft keeps the logs equal that hold these commands.",
  },
  {
    number: "3.3",
    title: "Raft basics",
    idea: "Time is divided into terms, which are numbered consecutively and have at most one leader each. Every server stores the latest term that it has seen. A server that sees a higher term adopts it, and a leader or candidate becomes a follower.",
  },
  {
    number: "3.4",
    title: "Leader election",
    idea: "The leader sends regular heartbeats. A follower that receives none for an election timeout starts a new term as a candidate and asks for votes. Each server votes once per term and a majority (a quorum) elects the leader, so a term has at most one. The timeouts are random, so that two servers rarely become candidates at the same time.",
  },
  {
    number: "3.5",
    title: "Log replication",
    idea: "The leader sends its entries together with the index and term of the entry before them. A follower accepts them only if its own log has that entry. If not, the leader goes back until both logs agree, and the follower replaces the entries that differ.",
  },
  {
    number: "3.6",
    title: "Safety",
    idea: "A committed entry is never lost: every later leader has it in its log.",
  },
  {
    number: "3.6.1",
    title: "Election restriction",
    idea: "A server votes only for a candidate whose log is at least as up-to-date as its own. The log whose last entry has the higher term is more up-to-date; with equal terms it is the longer one. A candidate that lacks a committed entry therefore cannot win.",
  },
  {
    number: "3.6.2",
    title: "Committing entries from previous terms",
    idea: "An entry is committed once a majority has stored it, but a leader counts copies only for entries of its own term; earlier entries are committed along with them. Otherwise an entry could be lost as in Figure 3.7. This is why a new leader starts by appending an empty entry, a no-op.",
  },
  {
    number: "3.6.3",
    title: "Safety argument",
    idea: "The majority that stored a committed entry and the majority that elects a later leader share at least one server. That server votes only for a log that has the entry, so every later leader has it.",
  },
  {
    number: "3.7",
    title: "Follower and candidate crashes",
    idea: "If a server does not answer, the same request is sent again until it does. Repeating a request is harmless: a follower ignores entries that it already has.",
  },
  {
    number: "3.8",
    title: "Persisted state and server restarts",
    idea: "Term, vote and log are written to disk before any message that depends on them is sent. Otherwise a restarted server could vote twice in a term, or lose an entry that was counted as stored.",
  },
  {
    number: "3.9",
    title: "Timing and availability",
    idea: "Messages must be much faster than the election timeout, and the timeout must be much shorter than the time between crashes. Only availability depends on timing, safety never does.",
  },
  {
    number: "3.10",
    title: "Leadership transfer extension",
    idea: "The leader brings one follower up to date and asks it to start an election at once, so that clients do not have to wait for an election timeout.",
  },
  {
    number: "4.1",
    title: "Safety",
    idea: "Servers are added and removed one at a time. Any majority of the old configuration then shares a server with any majority of the new one, so there cannot be two leaders. A server uses the latest configuration in its log, whether it is committed or not.",
  },
  {
    number: "4.2.1",
    title: "Catching up new servers",
    idea: "A new server receives the log as a learner, before it gets a vote. Otherwise the cluster might have to wait for it before it can commit anything.",
  },
  {
    number: "4.2.2",
    title: "Removing the current leader",
    idea: "A leader that is removed continues until its removal is committed, without counting itself, and then steps down.",
  },
  {
    number: "4.2.3",
    title: "Disruptive servers",
    idea: "A server with a leader ignores requests for votes. Otherwise a removed server that has not learned of its removal could depose one leader after the other.",
  },
  {
    number: "4.3",
    title: "Arbitrary configuration changes using joint consensus",
    idea: "To replace several servers at once, the cluster first needs a majority of the old servers and a majority of the new ones for every decision, and then only of the new ones.",
  },
  {
    number: "4.4",
    title: "System integration",
    idea: "A server that has not joined a cluster yet waits until a leader contacts it.",
  },
  {
    number: "5.1",
    title: "Snapshotting memory-based state machines",
    idea: "A server writes its state to disk and drops the log up to that point, while it continues to work. A follower that needs dropped entries receives the snapshot instead.",
  },
  {
    number: "6.2",
    title: "Routing requests to the leader",
    idea: "A server that is not the leader redirects clients to the leader. A leader that reaches no majority for an election timeout steps down, so that its clients look for another one.",
  },
  {
    number: "6.3",
    title: "Implementing linearizable semantics",
    idea: "Clients open a session and number their commands. If one is sent again because the answer was lost, the stored answer is returned and the command is not executed a second time.",
  },
  {
    number: "6.4",
    title: "Processing read-only queries more efficiently",
    idea: "A read needs no log entry. The leader notes its commit index, confirms with a majority that it is still the leader, and answers once it has applied the log up to that index. A new leader knows what is committed only after an entry of its own term is, the no-op.",
  },
  {
    number: "6.4.1",
    title: "Using clocks to reduce messaging for read-only queries",
    idea: "For a short time after a majority has answered, no other server can be elected. The leader holds a lease and answers reads without asking. This relies on the clocks of the servers.",
  },
  {
    number: "9.6",
    title: "Preventing disruptions when a server rejoins the cluster",
    idea: "Before a server starts a new term it asks the others whether they would vote for it (PreVote). A server that was disconnected gets no pre-votes, and does not disturb the leader when it returns.",
  },
  {
    number: "10.2.1",
    title: "Writing to the leader's disk in parallel",
    idea: "The leader sends new entries while it is still writing them to its own disk. An entry is committed once a majority of disks has it, and the leader's disk need not be one of them.",
  },
  {
    number: "10.2.2",
    title: "Batching and pipelining",
    idea: "Entries that arrive while the network or the disk is busy are sent together, and the next message does not wait for the answer to the previous one.",
  },
];
