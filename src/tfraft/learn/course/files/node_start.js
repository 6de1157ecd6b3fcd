// Step 6, the whole node, in JavaScript (Figure 3.1 and §6.3 of Ongaro's dissertation; Figure 2 and §8 of the paper).
//
// Write a key-value store on Raft, with elections, the log and persistence, but without membership changes. Keep all
// state in the fields of Raft: a server that restarts is a new object. Use neither the real clock nor Math.random(), so
// that runs repeat.
//
// This file runs already. Your part is at the end, and has a section of empty methods for each of five milestones:
// elections, replication, log, crashes and clients. Check it now: the check says what to write, and takes one
// milestone at a time. The methods are named after your functions of steps 1 to 3, and follow the same rules, but
// send their replies themselves. You may change the skeleton and the messages, too.
//
//     this.id                             its name, such as "s1"
//     this.servers                        the names of all servers, with its own
//     this.send(server, message)          sends a copy of any JSON value; its `type` is its label in the picture
//     this.reply(client, number, result)  answers a request
//     this.setTimer(name, ms)             calls onTimer once after this time; replaces the timer of the same name
//     this.cancelTimer(name)              stops a timer
//     this.save(value)                    writes a copy of any JSON value to the disk, in place of the one before
//     this.now                            its clock in milliseconds
//     this.random                         a number from 0 to 1, which is new for each event
//     this.role                           you set it to "follower", "candidate" or "leader"
//     this.term                           you set it to the current term
//
// A server can crash at any moment, even between a send and the save that follows it. A clock can stand still for a
// while, and messages can be late, arrive twice, or never. In a healthy network a message takes 10 ms, so heartbeats
// every 50 ms and election timeouts of 150 to 300 ms work well; keep timeouts below one second.
//
// A client numbers its requests 1, 2, 3, and sends each one again, to any server, until it has an answer. Execute it
// only once. A server that is not the leader may ignore it. The commands and their results are:
//
//     ["GET", key]            the value, or null if there is none
//     ["SET", key, value]     "OK"
//     ["APPEND", key, text]   the length of the value after the text was added to its end; a missing value is empty
//
// The check sends only ASCII, so a length in bytes and one in characters are the same. Snapshots are optional, and are
// judged if you add --snapshots.
//
//     tf-raft learn check node node.js    test this file; it shows what you print with console.error()
//     tf-raft learn debug node node.js    step through a run, with your prints and fields, except #private ones
//     tf-raft learn run node node.js      a cluster of these nodes, with a picture
//     tf-raft learn hint node             a hint for your milestone, and one more each time

// --- The protocol (docs/node-protocol.md). Your part is the class Raft below. ---

class Server {
  role = "follower";
  term = 0;
  #actions = [];

  send(to, message) {
    this.#add({ type: "send", to, message });
  }

  reply(client, number, result) {
    this.#add({ type: "reply", client, number, result });
  }

  setTimer(name, ms) {
    this.#add({ type: "set_timer", name, ms });
  }

  cancelTimer(name) {
    this.#add({ type: "cancel_timer", name });
  }

  save(value) {
    this.#add({ type: "save", value });
  }

  #add(action) {
    this.#actions.push(JSON.stringify(action)); // At once, because the value may change later.
  }

  answerTo(event) {
    this.now = event.now;
    this.random = event.random;
    if (event.type === "start") {
      this.id = event.server;
      this.servers = event.servers;
      this.onStart(event.saved);
    } else if (event.type === "timer") this.onTimer(event.name);
    else if (event.type === "message") this.onMessage(event.from, event.message);
    else if (event.type === "request") this.onRequest(event.client, event.number, event.command);
    const variables = event.inspect ? { state: variablesOf(this) } : {};
    const state = JSON.stringify({ id: event.id, role: this.role, term: this.term, ...variables, ...this.inspect() });
    return `${state.slice(0, -1)},"actions":[${this.#actions.splice(0)}]}\n`;
  }
}

/** The fields of a Raft for the debugger. The depth and the room for each field cut off cycles and huge values. */
function variablesOf(raft) {
  let room;
  const shorten = (text) => {
    room -= Math.min(text.length, 2000) / 10;
    return Buffer.from(text.slice(0, 2000)).toString(); // Replaces half a surrogate pair, which is not valid UTF-8.
  };
  const describe = (read, above) => {
    try {
      const value = read() ?? null;
      if (--room < 0 || above.length > 8 || above.includes(value)) return "...";
      if (value === null || typeof value === "boolean" || Number.isFinite(value)) return value;
      if (typeof value !== "object") return typeof value === "function" ? "function" : shorten(String(value));
      const isList = Array.isArray(value) || value instanceof Set || ArrayBuffer.isView(value);
      const [parts, path] = [[], [...above, value]];
      for (const [key, item] of isList || value instanceof Map ? value.entries() : Object.entries(value)) {
        if (room < 0) break;
        const name = isList ? "" : describe(() => key, path);
        const part = describe(() => item, path);
        parts.push(isList ? part : [typeof name === "string" ? name : JSON.stringify(name), part]);
      }
      return isList ? parts : Object.fromEntries(parts);
    } catch {
      return "?";
    }
  };
  const variables = {};
  for (const name of Object.keys(raft)) {
    if (["id", "servers", "now", "random", "role", "term"].includes(name)) continue;
    room = 10000;
    variables[name] = describe(() => raft[name], [raft]);
  }
  return variables;
}

let server = null;
let input = "";
process.stdin.setEncoding("utf8").on("data", (text) => {
  const lines = (input + text).split("\n");
  input = lines.pop();
  for (const event of lines.map((line) => JSON.parse(line))) {
    if (event.type === "start") server = new Raft();
    process.stdout.write(server.answerTo(event));
  }
});

// --- Your Raft ---

class Raft extends Server {
  // --- The skeleton: state, timers and messages ---

  votedFor = null;
  votesGranted = new Set();
  log = []; // Each entry is { term, client, number, command }. Entries are numbered from 1, so entry 1 is log[0].
  commitIndex = 0;
  lastApplied = 0; // The index of the last entry that it has executed.
  nextIndex = new Map();
  matchIndex = new Map();
  values = new Map(); // The store: the value of each key.
  sessions = new Map(); // For milestone 5: what it remembers of each client.

  /** The server starts, with an empty memory and no timers. `saved` is what you saved last, or null. */
  onStart(saved) {
    this.others = this.servers.filter((server) => server !== this.id);
    if (saved !== null) this.onRestart(saved);
    this.restartElectionTimer();
  }

  /** The timer of this name has elapsed. It fires again only if you set it again. */
  onTimer(name) {
    if (name === "election" && this.role !== "leader") this.onElectionTimeout();
    else if (name === "heartbeat" && this.role === "leader") this.sendHeartbeats();
    else if (name !== "election" && name !== "heartbeat") throw new Error(`unknown timer "${name}"`);
  }

  /** A message has arrived. Send one as in this.send("s2", { type: "RequestVoteReply", term: this.term, ... }). */
  onMessage(sender, message) {
    this.seeTerm(message.term);
    if (message.type === "RequestVote") this.onRequestVote(sender, message);
    else if (message.type === "RequestVoteReply") this.onRequestVoteReply(sender, message);
    else if (message.type === "AppendEntries") this.onAppendEntries(sender, message);
    else if (message.type === "AppendEntriesReply") this.onAppendEntriesReply(sender, message);
    else throw new Error(`unknown message type "${message.type}"`);
  }

  /**
   * Shows your log and vote to the check. Each entry has a `term`.
   * With snapshots, add snapshot_index: the number of entries discarded before log[0]. commit_index includes them.
   */
  inspect() {
    return { log: this.log, commit_index: this.commitIndex, voted_for: this.votedFor };
  }

  restartElectionTimer() {
    this.setTimer("election", 150 + 150 * this.random);
  }

  /** The term of an entry: 0 for index 0, null if there is no such entry. */
  termAt(index) {
    return index === 0 ? 0 : (this.log[index - 1]?.term ?? null);
  }

  // --- Milestone 1: elections ---

  /** A message with this term has arrived. This runs before the method for the message. */
  seeTerm(term) {}

  /** The election timeout has elapsed without a message from a leader. */
  onElectionTimeout() {}

  /** A candidate asks for a vote. From milestone 3 on, a RequestVote needs lastLogIndex and lastLogTerm. */
  onRequestVote(sender, request) {}

  /** A server has answered your RequestVote. A RequestVoteReply needs voteGranted. */
  onRequestVoteReply(sender, reply) {}

  /** You are the leader, and it is time to send an AppendEntries to each follower. */
  sendHeartbeats() {}

  /** A leader sends a heartbeat. From milestone 2 on, it needs prevLogIndex, prevLogTerm, entries and leaderCommit. */
  onAppendEntries(sender, request) {}

  // --- Milestone 2: replication ---

  /** A client sends a command. It can arrive at any server. */
  onRequest(client, number, command) {}

  /** A follower has answered. An AppendEntriesReply needs success and matchIndex. */
  onAppendEntriesReply(sender, reply) {}

  // --- Milestone 3: log ---

  /** Call it when a match index has risen. */
  advanceCommitIndex() {}

  /** Execute the entries after this.lastApplied that are committed. Answer a client with this.reply(). */
  applyCommitted() {}

  /** Execute a command such as ["SET", "x", "1"] on this.values, and return its result. */
  execute(command) {}

  // --- Milestone 4: crashes ---

  /** Save what must survive a crash, with this.save(). */
  persist() {}

  /** The server starts again. `saved` is what you saved last. */
  onRestart(saved) {}

  // --- Milestone 5: clients ---

  /** Execute the request in a committed entry unless it was executed before, and return its result. */
  executeOnce(entry) {}
}
