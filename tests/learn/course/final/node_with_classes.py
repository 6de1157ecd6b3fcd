"""A correct node that shares no design decision with the solution.

It has one timer that ticks, messages that are dataclasses, pre-votes (§9.6), loyal followers (§4.2.3), a leader that
steps down without a quorum (§6.2), pipelining (§10.2.2), and reads that bypass the log (§6.4).
"""

import random
from dataclasses import dataclass
from enum import Enum
from typing import NamedTuple


class Role(Enum):
    FOLLOWER = 1
    CANDIDATE = 2
    LEADER = 3


class Entry(NamedTuple):
    term: int
    request: tuple | None


@dataclass(frozen=True, slots=True)
class Ask:
    term: int
    end: tuple
    is_trial: bool


@dataclass
class Vote:
    term: int
    is_trial: bool


@dataclass
class Append:
    term: int
    index: int
    previous_term: int
    entries: list
    commit: int
    beat: int


class Ack:
    def __init__(self, term, ok, index, beat):
        self.term, self.ok, self.index, self.beat = term, ok, index, beat


class Raft:
    def __init__(self, me, saved):
        self.me = me
        self.peers = sorted(set(me.servers) - {me.server_id})
        self.quorum = len(me.servers) // 2 + 1
        me.current_term, self.vote, self.log = saved or (0, None, [Entry(0, None)])
        me.role = Role.FOLLOWER
        self.applied, self.data, self.done, self.reads = 0, {}, {}, []
        self.trial_votes, self.heard_at, self.outbox = set(), -1000, []
        self.wait()

    def wait(self):
        self.deadline = self.me.now + random.randint(300, 600)

    def flush(self):
        self.me.save([self.me.current_term, self.vote, self.log])
        for target, message in self.outbox:
            self.me.send(target, message)
        self.outbox.clear()

    def end(self):
        return self.log[-1].term, len(self.log)

    def tick(self):
        me = self.me
        if me.role is not Role.LEADER:
            if me.now >= self.deadline:
                self.wait()
                self.trial_votes = {me.server_id}
                self.outbox += [(peer, Ask(me.current_term + 1, self.end(), True)) for peer in self.peers]
        elif 1 + sum(me.now - at < 600 for at in self.acked_at.values()) < self.quorum:
            me.role = Role.FOLLOWER
        elif me.now - self.sent_at >= 100:
            self.broadcast()

    def broadcast(self):
        self.beat += 1
        self.sent_at = self.me.now
        for peer in self.peers:
            self.replicate(peer)

    def replicate(self, peer):
        first = self.next[peer]
        entries = self.log[first : first + 4]
        self.next[peer] += len(entries)
        message = Append(self.me.current_term, first - 1, self.log[first - 1].term, entries, self.applied, self.beat)
        self.outbox.append((peer, message))

    def receive(self, sender, message):
        me = self.me
        if isinstance(message, Ask) and (me.role is Role.LEADER or me.now - self.heard_at < 300):
            return
        if message.term > me.current_term and not getattr(message, "is_trial", False):
            me.current_term, me.role, self.vote, self.trial_votes = message.term, Role.FOLLOWER, None, set()
        match message:
            case Ask() | Append() if message.term < me.current_term + getattr(message, "is_trial", 0):
                self.outbox.append((sender, Ack(me.current_term, None, 0, 0)))
            case Ask(term, end, is_trial) if end >= self.end() and (is_trial or self.vote in (None, sender)):
                if not is_trial:
                    self.vote = sender
                    self.wait()
                self.outbox.append((sender, Vote(term, is_trial)))
            case Vote(term, True) if term == me.current_term + 1 and self.trial_votes:
                self.trial_votes.add(sender)
                if len(self.trial_votes) >= self.quorum:
                    me.current_term, me.role, self.vote = term, Role.CANDIDATE, me.server_id
                    self.votes, self.trial_votes = {me.server_id}, set()
                    self.outbox += [(peer, Ask(term, self.end(), False)) for peer in self.peers]
            case Vote(term, False) if term == me.current_term and me.role is Role.CANDIDATE:
                self.votes.add(sender)
                if len(self.votes) >= self.quorum:
                    self.lead()
            case Append():
                self.follow(sender, message)
            case Ack() if message.term == me.current_term and me.role is Role.LEADER and message.ok is not None:
                self.count(sender, message)

    def lead(self):
        self.me.role, self.beat, self.reads, self.trial_votes = Role.LEADER, 0, [], set()
        self.next = dict.fromkeys(self.peers, len(self.log))
        self.match = dict.fromkeys(self.peers, 0)
        self.beats = dict.fromkeys(self.peers, 0)
        self.acked_at = dict.fromkeys(self.peers, self.me.now)
        self.log.append(Entry(self.me.current_term, None))
        self.broadcast()

    def follow(self, leader, message):
        self.me.role, self.heard_at, self.trial_votes = Role.FOLLOWER, self.me.now, set()
        self.wait()
        index = message.index
        ok = index < len(self.log) and self.log[index].term == message.previous_term
        if ok:
            for index, entry in enumerate(message.entries, message.index + 1):
                if self.log[index : index + 1] != [entry]:
                    self.log[index:] = [entry]
            self.apply(min(message.commit, index))
        self.outbox.append((leader, Ack(message.term, ok, index if ok else self.applied, message.beat)))

    def count(self, peer, ack):
        self.acked_at[peer], self.beats[peer] = self.me.now, max(self.beats[peer], ack.beat)
        if ack.ok:
            self.match[peer] = max(self.match[peer], ack.index)
        else:
            self.next[peer] = max(self.match[peer], ack.index) + 1
        if self.next[peer] < len(self.log):
            self.replicate(peer)
        index = sorted(self.match.values())[1 - self.quorum]
        if self.log[index].term == self.me.current_term:
            self.apply(index)
            confirmed = sorted(self.beats.values())[1 - self.quorum]
            while self.reads and self.reads[0][0] < confirmed:
                _, client, number, key = self.reads.pop(0)
                self.outbox.append((client, {"number": number, "result": self.data.get(key)}))

    def request(self, client, number, command):
        if self.me.role is not Role.LEADER:
            return
        if (client, number) in self.done:
            self.outbox.append((client, {"number": number, "result": self.done[client, number]}))
        elif command[0] == "GET":
            self.reads.append((self.beat, client, number, command[1]))
        else:
            self.log.append(Entry(self.me.current_term, (client, number, *command)))
        self.broadcast()

    def apply(self, index):
        for entry in self.log[self.applied + 1 : index + 1]:
            self.applied += 1
            if entry.request and entry.request[:2] not in self.done:
                client, number, verb, key, text = entry.request
                self.data[key] = text if verb == "SET" else self.data.get(key, "") + text
                self.done[client, number] = result = "OK" if verb == "SET" else len(self.data[key])
                self.outbox.append((client, {"number": number, "result": result}))


def on_start(me, saved):
    me.raft = Raft(me, saved)
    me.set_timer("tick", 20)


def on_timer(me, name):
    me.set_timer("tick", 20)
    me.raft.tick()
    me.raft.flush()


def on_message(me, sender, message):
    me.raft.receive(sender, message)
    me.raft.flush()


def on_request(me, client, number, command):
    me.raft.request(client, number, command)
    me.raft.flush()
