// A solution in JavaScript. It replaces the class at the end of the starter.

class Raft extends Server {
  onStart(saved) {
    Object.assign(this, saved ?? { term: 0, votedFor: null, log: [] });
    this.peers = this.servers.filter((server) => server !== this.id);
    this.commitIndex = 0;
    this.values = new Map();
    this.sessions = new Map();
    this.restartElectionTimer();
  }

  inspect() {
    return { log: this.log, commit_index: this.commitIndex, voted_for: this.votedFor };
  }

  persist() {
    this.save({ term: this.term, votedFor: this.votedFor, log: this.log });
  }

  post(server, type, fields) {
    this.send(server, { type, term: this.term, ...fields });
  }

  termAt(index) {
    return this.log[index - 1]?.term ?? 0;
  }

  isMajority(count) {
    return 2 * count > this.servers.length;
  }

  restartElectionTimer() {
    this.setTimer("election", 150 + 150 * this.random);
  }

  onTimer(name) {
    if (name === "heartbeat" && this.role === "leader") this.broadcast();
    if (name !== "election" || this.role === "leader") return;
    this.term += 1;
    this.role = "candidate";
    this.votedFor = this.id;
    this.votes = new Set([this.id]);
    this.persist();
    this.restartElectionTimer();
    const last = this.log.length;
    for (const peer of this.peers) this.post(peer, "RequestVote", { last, lastTerm: this.termAt(last) });
  }

  onMessage(sender, message) {
    if (message.term > this.term) {
      if (this.role === "leader") this.restartElectionTimer();
      Object.assign(this, { term: message.term, role: "follower", votedFor: null });
      this.persist();
    }
    if (message.term === this.term) this[`on${message.type}`](sender, message);
    else if (["RequestVote", "AppendEntries"].includes(message.type)) this.post(sender, "NewerTerm");
  }

  onNewerTerm() {}

  onRequestVote(candidate, { last, lastTerm }) {
    const isComplete = (lastTerm - this.termAt(this.log.length) || last - this.log.length) >= 0;
    if (!isComplete || (this.votedFor ?? candidate) !== candidate) return;
    this.votedFor = candidate;
    this.persist();
    this.restartElectionTimer();
    this.post(candidate, "Vote");
  }

  onVote(voter) {
    if (this.role !== "candidate" || !this.isMajority(this.votes.add(voter).size)) return;
    this.role = "leader";
    this.next = Object.fromEntries(this.peers.map((peer) => [peer, this.log.length + 1]));
    this.match = Object.fromEntries(this.peers.map((peer) => [peer, 0]));
    this.broadcast();
  }

  onRequest(client, number, command) {
    if (this.role !== "leader") return;
    this.log.push({ term: this.term, client, number, command });
    this.persist();
    this.broadcast();
  }

  broadcast() {
    this.setTimer("heartbeat", 50);
    for (const peer of this.peers) this.replicate(peer);
  }

  replicate(peer) {
    const previous = this.next[peer] - 1;
    const [previousTerm, entries] = [this.termAt(previous), this.log.slice(previous)];
    this.post(peer, "AppendEntries", { previous, previousTerm, entries, commit: this.commitIndex });
  }

  onAppendEntries(leader, { previous, previousTerm, entries, commit }) {
    this.role = "follower";
    this.restartElectionTimer();
    if (this.termAt(previous) !== previousTerm) {
      return this.post(leader, "Refused", { index: Math.min(previous, this.log.length + 1) });
    }
    let index = previous;
    for (const entry of entries) {
      index += 1;
      if (this.termAt(index) !== entry.term) this.log.splice(index - 1, Infinity, entry);
    }
    if (entries.length) this.persist();
    this.commit(Math.min(commit, index));
    this.post(leader, "Appended", { index });
  }

  onRefused(peer, { index }) {
    if (this.role !== "leader" || index <= this.match[peer] || index >= this.next[peer]) return;
    this.next[peer] = index;
    this.replicate(peer);
  }

  onAppended(peer, { index }) {
    if (this.role !== "leader" || index <= this.match[peer]) return;
    this.match[peer] = index;
    this.next[peer] = index + 1;
    const copies = 1 + this.peers.filter((one) => this.match[one] >= index).length;
    if (this.isMajority(copies) && this.termAt(index) === this.term) this.commit(index);
  }

  commit(index) {
    while (this.commitIndex < index) {
      const { client, number, command } = this.log[this.commitIndex++];
      if (number > (this.sessions.get(client)?.number ?? 0)) {
        this.sessions.set(client, { number, result: this.execute(...command) });
      }
      const session = this.sessions.get(client);
      if (this.role === "leader") this.reply(client, session.number, session.result);
    }
  }

  execute(verb, key, text) {
    if (verb === "GET") return this.values.get(key) ?? null;
    this.values.set(key, verb === "SET" ? text : (this.values.get(key) ?? "") + text);
    return verb === "SET" ? "OK" : this.values.get(key).length;
  }
}
