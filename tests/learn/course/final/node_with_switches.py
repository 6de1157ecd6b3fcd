"""A correct node whose constants choose among the usual designs. `crossed.py` lists their values."""

import random

BATCH = 10
BACKS_UP = "term"
PIPELINES = False
TICKER = False
SLOW = False
NO_OP = False
AT_ONCE = True
EMPTY_HEARTBEATS = False
APPENDS_COPIES = True


def on_start(me, saved):
    me.current_term, me.voted_for, me.log = saved or (0, None, [])
    me.role, me.commit_index, me.last_applied = "follower", 0, 0
    me.peers = [server for server in me.servers if server != me.server_id]
    me.data, me.sessions, me.pending, me.match_index, me.votes = {}, {}, {}, {}, set()
    wait_for_leader(me)
    if TICKER:
        me.set_timer("tick", 20)


def persist(me):
    me.save((me.current_term, me.voted_for, me.log))


def wait(me, ms):
    me.deadline = me.now + ms
    if not TICKER:
        me.set_timer("deadline", ms)


def wait_for_leader(me):
    wait(me, random.randint(200, 400) * (1 + SLOW))


def term_at(me, index):
    return me.log[index - 1][0] if 0 < index <= len(me.log) else 0


def log_end(me):
    return term_at(me, len(me.log)), len(me.log)


def on_timer(me, _):
    if TICKER:
        me.set_timer("tick", 20)
        apply(me)
        if me.now < me.deadline:
            return
    if me.role == "leader":
        send_heartbeats(me)
        return
    me.role, me.current_term = "candidate", me.current_term + 1
    me.voted_for, me.votes = me.server_id, {me.server_id}
    persist(me)
    wait_for_leader(me)
    for peer in me.peers:
        me.send(peer, ("RequestVote", me.current_term, log_end(me)))


def on_message(me, sender, message):
    kind, term, *fields = message
    if term > me.current_term:
        if me.role == "leader":
            wait_for_leader(me)
        me.role, me.current_term, me.voted_for, me.pending = "follower", term, None, {}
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
    elif kind == "Accepted" and me.role == "leader":
        on_accepted(me, sender, *fields)
    elif kind == "Refused" and me.role == "leader":
        on_refused(me, sender, *fields)
    if not TICKER:
        apply(me)


def on_request_vote(me, candidate, end):
    if end >= log_end(me) and me.voted_for in (None, candidate):
        me.voted_for = candidate
        persist(me)
        wait_for_leader(me)
        me.send(candidate, ("Vote", me.current_term))


def on_vote(me, voter):
    me.votes.add(voter)
    if 2 * len(me.votes) > len(me.servers):
        me.role = "leader"
        me.next_index = dict.fromkeys(me.peers, len(me.log) + 1)
        me.match_index = dict.fromkeys(me.peers, 0)
        me.last_sent = dict.fromkeys(me.peers, 0)
        me.probed = set(me.peers)
        if NO_OP:
            me.log.append((me.current_term, None, 0, None))
            persist(me)
        send_heartbeats(me)


def send_heartbeats(me):
    wait(me, 120 if SLOW else 50)
    for peer in me.peers:
        replicate(me, peer, 0 if EMPTY_HEARTBEATS else BATCH)


def replicate(me, peer, count=BATCH):
    previous = min(me.next_index[peer] - 1, len(me.log))
    entries = me.log[previous:][:count]
    me.send(peer, ("AppendEntries", me.current_term, previous, term_at(me, previous), entries, me.commit_index))
    me.last_sent[peer] = previous + len(entries)
    # Steps of one would never make up for a next_index that advances with each request.
    is_eager = PIPELINES == "always" and BACKS_UP != "one per refusal"
    if is_eager or (PIPELINES and peer not in me.probed):
        me.next_index[peer] = me.last_sent[peer] + 1


def on_append_entries(me, leader, previous, previous_term, entries, leader_commit):
    me.role = "follower"
    wait_for_leader(me)
    if previous > len(me.log) or term_at(me, previous) != previous_term:
        term = term_at(me, previous)
        first = next((index for index, entry in enumerate(me.log, 1) if entry[0] == term), len(me.log) + 1)
        me.send(leader, ("Refused", me.current_term, previous, len(me.log), term, first, me.commit_index))
        return
    last, before = previous + len(entries), log_end(me)
    for index, entry in enumerate(entries, previous + 1):
        if term_at(me, index) != entry[0]:
            me.log[index - 1 :] = [entry]
    if log_end(me) != before:
        persist(me)
    me.commit_index = max(me.commit_index, min(leader_commit, last))
    me.send(leader, ("Accepted", me.current_term, last, len(entries)))


def on_accepted(me, peer, last, count):
    is_news = last > me.match_index[peer]
    me.match_index[peer] = max(me.match_index[peer], last)
    me.next_index[peer] = max(me.next_index[peer], me.match_index[peer] + 1)
    me.probed.discard(peer)
    index = sorted([len(me.log), *me.match_index.values()])[len(me.peers) // 2]
    if index > me.commit_index and term_at(me, index) == me.current_term:
        me.commit_index = index
    if me.next_index[peer] <= len(me.log) and ((AT_ONCE and is_news) or (EMPTY_HEARTBEATS and not count)):
        replicate(me, peer)


def on_refused(me, peer, previous, length, term, first, commit_index):
    guess = {
        "one": previous,
        "one per refusal": me.next_index[peer] - 1,
        "length": min(previous, length + 1),
        "term": first,
        "term with lookup": max((index for index, entry in enumerate(me.log, 2) if entry[0] == term), default=first),
        "half": (previous + 1) // 2,
        "stride": previous + 1 - 20,
        "commit index": commit_index + 1,
        "start": 1,
    }[BACKS_UP]
    guess = max(guess, me.match_index[peer] + 1)
    if guess < me.next_index[peer]:
        me.next_index[peer] = guess
        me.probed.add(peer)
        if AT_ONCE:
            replicate(me, peer)


def on_request(me, client, number, command):
    if me.role != "leader":
        return
    me.pending[client] = max(number, me.pending.get(client, 0))
    if not APPENDS_COPIES:
        if number <= me.sessions.get(client, (0, None))[0]:
            answer(me, client)
            return
        # Without an entry of this term, the first copy would never be committed.
        if log_end(me)[0] == me.current_term and any(one[1:3] == (client, number) for one in me.log[me.last_applied :]):
            return
    me.log.append((me.current_term, client, number, command))
    persist(me)
    for peer in me.peers if AT_ONCE else ():
        replicate(me, peer)


def apply(me):
    for _, client, number, command in me.log[me.last_applied : me.commit_index]:
        me.last_applied += 1
        if client is not None:
            if number > me.sessions.get(client, (0, None))[0]:
                me.sessions[client] = number, execute(me, *command)
            answer(me, client)


def answer(me, client):
    number, result = me.sessions[client]
    if me.pending.get(client) == number:
        del me.pending[client]
        me.send(client, {"number": number, "result": result})


def execute(me, verb, key, text=None):
    if verb == "GET":
        return me.data.get(key)
    me.data[key] = text if verb == "SET" else me.data.get(key, "") + text
    return "OK" if verb == "SET" else len(me.data[key])
