"""A correct node as students write it from Figure 2: it saves only what has changed, and answers only waiting clients.

The three constants choose a design.
"""

import random

NO_OP = False
BATCH = 1000
READ_INDEX = False


def on_start(me, saved):
    saved = saved or {"term": 0, "vote": None, "log": []}
    me.current_term = saved["term"]
    me.voted_for = saved["vote"]
    me.log = saved["log"]
    me.role = "follower"
    me.commit_index = 0
    me.peers = [server for server in me.servers if server != me.server_id]
    me.data = {}
    me.sessions = {}
    me.pending = {}
    reset_timer(me)


def persist(me):
    me.save({"term": me.current_term, "vote": me.voted_for, "log": me.log})


def reset_timer(me):
    me.set_timer("election", random.randint(200, 400))


def term_at(me, index):
    return me.log[index - 1][0] if 0 < index <= len(me.log) else 0


def on_timer(me, name):
    if name == "heartbeat":
        broadcast(me)
        return
    me.role = "candidate"
    me.current_term += 1
    me.voted_for = me.server_id
    me.votes = {me.server_id}
    persist(me)
    reset_timer(me)
    last_index = len(me.log)
    for peer in me.peers:
        me.send(peer, ("RequestVote", me.current_term, last_index, term_at(me, last_index)))


def on_message(me, sender, message):
    kind, term, *fields = message
    if term > me.current_term:
        if me.role == "leader":
            me.cancel_timer("heartbeat")
            reset_timer(me)
        me.current_term = term
        me.voted_for = None
        me.role = "follower"
        persist(me)
    if term < me.current_term:
        if kind in ("RequestVote", "AppendEntries"):
            me.send(sender, ("NewerTerm", me.current_term))
    elif kind == "RequestVote":
        on_request_vote(me, sender, *fields)
    elif kind == "Vote" and me.role == "candidate":
        on_vote(me, sender)
    elif kind == "AppendEntries":
        on_append_entries(me, sender, *fields)
    elif kind == "Appended" and me.role == "leader":
        on_appended(me, sender, *fields)


def on_request_vote(me, candidate, last_index, last_term):
    own_term = term_at(me, len(me.log))
    is_complete = last_term > own_term or (last_term == own_term and last_index >= len(me.log))
    if is_complete and me.voted_for in (None, candidate):
        me.voted_for = candidate
        persist(me)
        reset_timer(me)
        me.send(candidate, ("Vote", me.current_term))


def on_vote(me, voter):
    me.votes.add(voter)
    if len(me.votes) > len(me.servers) // 2:
        me.role = "leader"
        me.cancel_timer("election")
        me.next_index = dict.fromkeys(me.peers, len(me.log) + 1)
        me.match_index = dict.fromkeys(me.peers, 0)
        me.round, me.rounds, me.reads = 0, dict.fromkeys(me.peers, 0), []
        if NO_OP:
            me.log.append((me.current_term, None, 0, None))
            persist(me)
        broadcast(me)


def broadcast(me):
    me.round += 1
    me.set_timer("heartbeat", 60)
    for peer in me.peers:
        replicate(me, peer)


def replicate(me, peer):
    prev_index = min(me.next_index[peer] - 1, len(me.log))
    entries = me.log[prev_index : prev_index + BATCH]
    fields = prev_index, term_at(me, prev_index), entries, me.commit_index, me.round
    me.send(peer, ("AppendEntries", me.current_term, *fields))


def on_append_entries(me, leader, prev_index, prev_term, entries, leader_commit, beat):
    me.role = "follower"
    reset_timer(me)
    if prev_index > len(me.log):
        me.send(leader, ("Appended", me.current_term, False, len(me.log) + 1, beat))
        return
    if term_at(me, prev_index) != prev_term:
        first_index = prev_index
        while first_index > 1 and term_at(me, first_index - 1) == term_at(me, prev_index):
            first_index -= 1
        me.send(leader, ("Appended", me.current_term, False, first_index, beat))
        return
    is_changed = False
    for index, entry in enumerate(entries, prev_index + 1):
        if term_at(me, index) != entry[0]:
            del me.log[index - 1 :]
            me.log.append(entry)
            is_changed = True
    if is_changed:
        persist(me)
    last_index = prev_index + len(entries)
    apply(me, min(leader_commit, last_index))
    me.send(leader, ("Appended", me.current_term, True, last_index, beat))


def on_appended(me, peer, success, index, beat):
    if success and index > me.match_index[peer]:
        me.match_index[peer] = index
        me.next_index[peer] = index + 1
        advance_commit_index(me)
        if index < len(me.log):
            replicate(me, peer)
    elif not success and me.match_index[peer] < index < me.next_index[peer]:
        me.next_index[peer] = index
        replicate(me, peer)
    if READ_INDEX:
        serve_reads(me, peer, beat)


def advance_commit_index(me):
    for index in range(len(me.log), me.commit_index, -1):
        copies = 1 + sum(match_index >= index for match_index in me.match_index.values())
        if copies > len(me.servers) // 2 and term_at(me, index) == me.current_term:
            apply(me, index)
            break


def serve_reads(me, peer, beat):
    me.rounds[peer] = max(me.rounds[peer], beat)
    while me.reads and term_at(me, me.commit_index) == me.current_term:
        since, client, number, key = me.reads[0]
        if 1 + sum(heard > since for heard in me.rounds.values()) <= len(me.servers) // 2:
            break
        me.reads.pop(0)
        me.send(client, {"number": number, "result": me.data.get(key)})


def on_request(me, client, number, command):
    if me.role != "leader":
        return
    if READ_INDEX and command[0] == "GET":
        me.reads.append((me.round, client, number, command[1]))
    else:
        me.log.append((me.current_term, client, number, command))
        persist(me)
        me.pending[client] = number
    broadcast(me)


def apply(me, index):
    while me.commit_index < index:
        _, client, number, command = me.log[me.commit_index]
        me.commit_index += 1
        if client is None:
            continue
        if client not in me.sessions or number > me.sessions[client][0]:
            me.sessions[client] = number, execute(me, *command)
        if me.pending.get(client) == number:
            del me.pending[client]
            me.send(client, {"number": number, "result": me.sessions[client][1]})


def execute(me, verb, key, text=None):
    if verb == "SET":
        me.data[key] = text
        return "OK"
    if verb == "APPEND":
        me.data[key] = me.data.get(key, "") + text
        return len(me.data[key])
    return me.data.get(key)
