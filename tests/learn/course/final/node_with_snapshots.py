"""A node with snapshots. The constants are its design choices."""

import random

THRESHOLD = 20
KEPT = 0  # Entries before the end of the snapshot that stay in the log.
BATCH = 10_000
NO_OP = False
OPTIMISTIC = False
ONLY_ON_TIMER = False
AFTER_EACH_ENTRY = False
SHOWS_LOG = False


def on_start(me, saved):
    me.current_term, me.voted_for, me.base, me.log, me.snapshot = saved or (0, None, 0, [(0, None)], (0, 0, {}, {}))
    me.role = "follower"
    me.others = [server for server in me.servers if server != me.server_id]
    me.applied, me.values, me.sessions = me.snapshot[0], dict(me.snapshot[2]), dict(me.snapshot[3])
    restart_election_timer(me)


def on_timer(me, name):
    if me.role == "leader":
        if name == "heartbeat":
            send_heartbeats(me)
    elif name == "election":
        me.current_term += 1
        me.role, me.voted_for, me.votes = "candidate", me.server_id, {me.server_id}
        save(me)
        restart_election_timer(me)
        for server in me.others:
            send(me, server, "request_vote", log_end(me))


def on_message(me, sender, message):
    kind, term, *fields = message
    if term > me.current_term:
        if me.role == "leader":
            restart_election_timer(me)
        me.current_term, me.role, me.voted_for = term, "follower", None
        save(me)
    if term == me.current_term:
        if kind in ("entries", "snapshot"):
            me.role = "follower"
            restart_election_timer(me)
        HANDLERS[kind](me, sender, *fields)
    elif kind in ("request_vote", "entries", "snapshot"):
        send(me, sender, "vote", False)


def on_request(me, client, number, command):
    if me.role == "leader":
        me.log.append((me.current_term, (client, number, command)))
        save(me)
        if not ONLY_ON_TIMER:
            send_heartbeats(me)


def on_inspect(me):
    return (me.log[1:], me.applied, me.base) if SHOWS_LOG else None


def save(me):
    me.save((me.current_term, me.voted_for, me.base, me.log, me.snapshot))


def send(me, server, kind, *fields):
    me.send(server, (kind, me.current_term, *fields))


def restart_election_timer(me):
    me.set_timer("election", random.uniform(150, 300))


def last_index(me):
    return me.base + len(me.log) - 1


def term_at(me, index):
    return me.log[index - me.base][0] if index <= last_index(me) else None


def log_end(me):
    return me.log[-1][0], last_index(me)


def on_request_vote(me, candidate, end):
    granted = me.voted_for in (None, candidate) and end >= log_end(me)
    if granted:
        me.voted_for = candidate
        save(me)
        restart_election_timer(me)
    send(me, candidate, "vote", granted)


def on_vote(me, voter, granted):
    if me.role == "candidate" and granted:
        me.votes.add(voter)
        if 2 * len(me.votes) > len(me.servers):
            me.role = "leader"
            me.next_index, me.match_index = dict.fromkeys(me.others, last_index(me) + 1), dict.fromkeys(me.others, 0)
            if NO_OP:
                me.log.append((me.current_term, None))
                save(me)
            send_heartbeats(me)


def send_heartbeats(me):
    me.set_timer("heartbeat", 50)
    for server in me.others:
        replicate(me, server)


def replicate(me, server):
    previous = me.next_index[server] - 1
    if previous < me.base:
        send(me, server, "snapshot", me.snapshot)
        return
    entries = me.log[previous - me.base + 1 :][:BATCH]
    send(me, server, "entries", previous, term_at(me, previous), entries, me.applied)
    if OPTIMISTIC:
        me.next_index[server] += len(entries)


def on_entries(me, leader, index, term, entries, leader_commit):
    if index >= me.base and term_at(me, index) != term:
        send(me, leader, "refused", me.applied + 1)
        return
    for entry in entries:
        index += 1
        if index > me.base and term_at(me, index) != entry[0]:
            me.log[index - me.base :] = [entry]
    save(me)
    commit(me, min(leader_commit, index))
    send(me, leader, "confirmed", index)


def on_snapshot(me, leader, snapshot):
    end, term, values, sessions = snapshot
    if end > me.applied:
        me.log = me.log[end - me.base :] if end >= me.base and term_at(me, end) == term else [(term, None)]
        me.base, me.snapshot = end, snapshot
        me.applied = end
        me.values = dict(values)
        me.sessions = dict(sessions)
        save(me)
    send(me, leader, "confirmed", end)


def on_confirmed(me, follower, index):
    if me.role != "leader" or index <= me.match_index[follower]:
        return
    me.match_index[follower], me.next_index[follower] = index, max(me.next_index[follower], index + 1)
    copies = 1 + sum(match >= index for match in me.match_index.values())
    if 2 * copies > len(me.servers) and index > me.applied and term_at(me, index) == me.current_term:
        commit(me, index)
    if me.next_index[follower] <= last_index(me) and not ONLY_ON_TIMER:
        replicate(me, follower)


def on_refused(me, follower, index):
    if me.role == "leader" and max(index, me.match_index[follower] + 1) < me.next_index[follower]:
        me.next_index[follower] = max(index, me.match_index[follower] + 1)
        if not ONLY_ON_TIMER:
            replicate(me, follower)


HANDLERS = {
    "request_vote": on_request_vote,
    "vote": on_vote,
    "entries": on_entries,
    "snapshot": on_snapshot,
    "confirmed": on_confirmed,
    "refused": on_refused,
}


def commit(me, index):
    while me.applied < index:
        me.applied += 1
        if request := me.log[me.applied - me.base][1]:
            apply(me, *request)
        if (AFTER_EACH_ENTRY or me.applied == index) and me.applied - me.snapshot[0] >= THRESHOLD:
            take_snapshot(me)


def take_snapshot(me):
    me.snapshot = me.applied, term_at(me, me.applied), dict(me.values), dict(me.sessions)
    base = max(me.base, me.applied - KEPT)
    me.base, me.log = base, [(term_at(me, base), None), *me.log[base - me.base + 1 :]]
    save(me)


def apply(me, client, number, command):
    if number > me.sessions.get(client, (0, None))[0]:
        me.sessions[client] = number, execute(me, *command)
    if me.role == "leader":
        me.send(client, {"number": me.sessions[client][0], "result": me.sessions[client][1]})


def execute(me, verb, key, text=""):
    if verb == "GET":
        return me.values.get(key)
    me.values[key] = text if verb == "SET" else me.values.get(key, "") + text
    return "OK" if verb == "SET" else len(me.values[key])
