"""A correct node with snapshots that keeps its state in an object, and shows neither its log nor its vote.

A leader begins with a no-op, pipelines its entries, goes back by conflict hints, and reads with ReadIndex (§6.4). The
log is a dict by index. A snapshot has the data as JSON.
"""

import json
import random

THRESHOLD = 12
BATCH = 8


def on_start(me, saved):
    me.raft = Raft(me, saved or (0, None, {}, 0, 0, "[{}, {}]"))


def on_timer(me, name):
    me.raft.tick()


def on_message(me, sender, message):
    me.raft.receive(sender, *message)


def on_request(me, client, number, command):
    me.raft.request(client, number, command)


class Raft:
    """One timer serves for elections and heartbeats."""

    def __init__(self, me, saved):
        self.me = me
        self.term, self.vote, self.entries, self.snapshot_index, self.snapshot_term, self.snapshot = saved
        self.peers = [server for server in me.servers if server != me.server_id]
        self.quorum = len(me.servers) // 2 + 1
        self.restore()
        self.become("follower")

    def persist(self):
        self.me.save((self.term, self.vote, self.entries, self.snapshot_index, self.snapshot_term, self.snapshot))

    def restore(self):
        self.data, self.sessions = json.loads(self.snapshot)
        self.commit_index = self.snapshot_index

    def become(self, role):
        self.me.role = role
        self.me.current_term = self.term
        self.me.set_timer("tick", random.uniform(200, 400))

    def send(self, server, kind, *fields):
        self.me.send(server, (kind, self.term, *fields))

    def last_index(self):
        return self.snapshot_index + len(self.entries)

    def term_at(self, index):
        if index in self.entries:
            return self.entries[index][0]
        return self.snapshot_term if index == self.snapshot_index else None

    def tick(self):
        if self.me.role == "leader":
            self.broadcast()
            return
        self.term += 1
        self.vote = self.me.server_id
        self.persist()
        self.voters = {self.me.server_id}
        self.become("candidate")
        for peer in self.peers:
            self.send(peer, "campaign", self.term_at(self.last_index()), self.last_index())

    def receive(self, sender, kind, term, *fields):
        if term < self.term:
            self.send(sender, "outdated")
            return
        if term > self.term:
            self.term = term
            self.vote = None
            self.persist()
            self.me.current_term = term
            if self.me.role != "follower":
                self.become("follower")
        if kind == "campaign":
            self.on_campaign(sender, *fields)
        elif kind == "vote" and self.me.role == "candidate":
            self.on_vote(sender)
        elif kind == "append":
            self.on_append(sender, *fields)
        elif kind == "snapshot":
            self.on_snapshot(sender, *fields)
        elif kind == "progress" and self.me.role == "leader":
            self.on_progress(sender, *fields)

    def on_campaign(self, candidate, last_term, last_index):
        own_term = self.term_at(self.last_index())
        if last_term < own_term or (last_term == own_term and last_index < self.last_index()):
            return
        if self.vote is None or self.vote == candidate:
            self.vote = candidate
            self.persist()
            self.become("follower")
            self.send(candidate, "vote")

    def on_vote(self, voter):
        self.voters.add(voter)
        if len(self.voters) >= self.quorum:
            self.become("leader")
            self.next_index = dict.fromkeys(self.peers, self.last_index() + 1)
            self.match_index = dict.fromkeys(self.peers, 0)
            self.round = 0
            self.confirmed_rounds = dict.fromkeys(self.peers, 0)
            self.reads = {}
            self.propose(None)

    def request(self, client, number, command):
        if self.me.role != "leader":
            return
        if command[0] != "GET":
            self.propose((client, number, command))
        elif (client, number) not in self.reads:
            self.reads[client, number] = self.round, command[1]
            self.broadcast()

    def propose(self, request):
        self.entries[self.last_index() + 1] = self.term, request
        self.persist()
        self.broadcast()

    def broadcast(self):
        self.round += 1
        self.me.set_timer("tick", 60)
        for peer in self.peers:
            self.replicate(peer)

    def replicate(self, peer):
        prev_index = self.next_index[peer] - 1
        if prev_index < self.snapshot_index:
            self.send(peer, "snapshot", self.snapshot_index, self.snapshot_term, self.snapshot, self.round)
            self.next_index[peer] = self.snapshot_index + 1
            return
        end_index = min(prev_index + BATCH, self.last_index())
        entries = [self.entries[index + 1] for index in range(prev_index, end_index)]
        self.send(peer, "append", prev_index, self.term_at(prev_index), entries, self.commit_index, self.round)
        self.next_index[peer] = end_index + 1

    def on_append(self, leader, prev_index, prev_term, entries, leader_commit, beat):
        self.become("follower")
        if prev_index < self.commit_index:
            self.send(leader, "progress", True, self.commit_index, beat)
            return
        if self.term_at(prev_index) != prev_term:
            self.send(leader, "progress", False, self.conflict_hint(prev_index), beat)
            return
        for index, entry in enumerate(entries, prev_index + 1):
            if self.term_at(index) != entry[0]:
                self.entries = {place: kept for place, kept in self.entries.items() if place < index}
                self.entries[index] = entry
        self.persist()
        end_index = prev_index + len(entries)
        self.send(leader, "progress", True, end_index, beat)
        self.commit(min(leader_commit, end_index))

    def conflict_hint(self, prev_index):
        """The last entry that may match."""
        if prev_index > self.last_index():
            return self.last_index()
        index = prev_index
        while index > self.commit_index and self.term_at(index) == self.term_at(prev_index):
            index -= 1
        return index

    def on_snapshot(self, leader, index, term, snapshot, beat):
        self.become("follower")
        if self.term_at(index) == term:
            self.commit(index)
        elif index > self.commit_index:
            self.entries = {}
            self.snapshot_index = index
            self.snapshot_term = term
            self.snapshot = snapshot
            self.persist()
            self.restore()
        self.send(leader, "progress", True, self.commit_index, beat)

    def on_progress(self, peer, success, index, beat):
        self.confirmed_rounds[peer] = max(self.confirmed_rounds[peer], beat)
        if success and index > self.match_index[peer]:
            self.match_index[peer] = index
            self.next_index[peer] = max(self.next_index[peer], index + 1)
            copies = 1 + sum(match >= index for match in self.match_index.values())
            if copies >= self.quorum and self.term_at(index) == self.term:
                self.commit(index)
            if self.next_index[peer] <= self.last_index():
                self.replicate(peer)
        elif not success and max(index, self.match_index[peer]) + 1 < self.next_index[peer]:
            self.next_index[peer] = max(index, self.match_index[peer]) + 1
            self.replicate(peer)
        if self.term_at(self.commit_index) == self.term:
            self.serve_reads()

    def serve_reads(self):
        for (client, number), (since, key) in list(self.reads.items()):
            if 1 + sum(beat > since for beat in self.confirmed_rounds.values()) >= self.quorum:
                del self.reads[client, number]
                self.me.send(client, {"number": number, "result": self.data.get(key)})

    def commit(self, index):
        while self.commit_index < index:
            self.commit_index += 1
            if request := self.entries[self.commit_index][1]:
                self.apply(*request)
        if self.commit_index >= self.snapshot_index + THRESHOLD:
            self.take_snapshot()

    def take_snapshot(self):
        self.snapshot_term = self.term_at(self.commit_index)
        self.snapshot_index = self.commit_index
        self.snapshot = json.dumps([self.data, self.sessions])
        self.entries = {place: kept for place, kept in self.entries.items() if place > self.snapshot_index}
        self.persist()

    def apply(self, client, number, command):
        verb, key, text = command
        if number > self.sessions.get(client, [0])[0]:
            self.data[key] = text if verb == "SET" else self.data.get(key, "") + text
            self.sessions[client] = [number, "OK" if verb == "SET" else len(self.data[key])]
        if self.me.role == "leader" and self.sessions[client][0] == number:
            self.me.send(client, {"number": number, "result": self.sessions[client][1]})
