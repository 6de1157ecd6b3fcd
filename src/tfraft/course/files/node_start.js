// Step 6, the whole node, in JavaScript (Figure 3.1 and §6.3 of Ongaro's dissertation; Figure 2 and §8 of the paper).
//
// Write a key-value store on Raft, with elections, the log and persistence, but without membership changes. You design
// the messages yourself. Fill in the methods of Raft at the end, and keep all state in its
// fields: a server that restarts is a new object. Use neither the real clock nor Math.random(), so that runs repeat.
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
//     tf-raft learn hint node             a hint, and one more each time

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
  /** The server starts, with an empty memory and no timers. `saved` is what you saved last, or null. */
  onStart(saved) {}

  /** The timer of this name has elapsed. */
  onTimer(name) {}

  /** A message of the server `sender` has arrived. */
  onMessage(sender, message) {}

  /** A client sends a command. Answer now or later with this.reply(). */
  onRequest(client, number, command) {}

  /**
   * Optional, for the picture and the checks of Figure 3.2: return { log, commit_index }. Each entry has a `term`.
   * With snapshots, add snapshot_index: the number of entries discarded before log[0]. commit_index includes them.
   */
  inspect() {}
}
