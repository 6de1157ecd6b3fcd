"""Step 6, the whole node: a solution."""

import random

HEARTBEAT_MS = 50
ELECTION_MS = 150


def on_start(me, saved):
    if saved is None:
        me.current_term = 0
        me.voted_for = None
        me.log = [(0, None)]
    else:
        me.current_term, me.voted_for, me.log = saved
    me.role = "follower"
    me.others = [server for server in me.servers if server != me.server_id]
    me.commit_index = 0
    me.last_applied = 0
    me.values = {}
    me.sessions = {}
    restart_election_timer(me)


def on_timer(me, name):
    if name == "heartbeat":
        if me.role == "leader":
            send_heartbeats(me)
    elif me.role != "leader":
        start_election(me)


def on_message(me, sender, message):
    if message["term"] > me.current_term:
        if me.role == "leader":
            restart_election_timer(me)
        me.current_term = message["term"]
        me.role = "follower"
        me.voted_for = None
        save(me)
    HANDLERS[message["type"]](me, sender, message)


def on_request(me, client, number, command):
    if me.role == "leader":
        me.log.append((me.current_term, (client, number, command)))
        save(me)
        send_heartbeats(me)


def save(me):
    me.save((me.current_term, me.voted_for, me.log))


def send(me, server, kind, **fields):
    me.send(server, {"type": kind, "term": me.current_term, **fields})


def is_majority(me, count):
    return 2 * count > len(me.servers)


# --- Elections ---


def restart_election_timer(me):
    me.set_timer("election", random.uniform(ELECTION_MS, 2 * ELECTION_MS))


def log_end(me):
    """The term and the index of the last entry: the order in which logs are compared (§3.6.1)."""
    return me.log[-1][0], len(me.log) - 1


def start_election(me):
    me.current_term += 1
    me.role = "candidate"
    me.voted_for = me.server_id
    me.votes = {me.server_id}
    save(me)
    restart_election_timer(me)
    for server in me.others:
        send(me, server, "RequestVote", log_end=log_end(me))


def on_request_vote(me, candidate, request):
    is_free = request["term"] == me.current_term and me.voted_for in (None, candidate)
    granted = is_free and request["log_end"] >= log_end(me)
    if granted:
        me.voted_for = candidate
        save(me)
        restart_election_timer(me)
    send(me, candidate, "Vote", granted=granted)


def on_vote(me, voter, reply):
    if me.role == "candidate" and reply["term"] == me.current_term and reply["granted"]:
        me.votes.add(voter)
        if is_majority(me, len(me.votes)):
            me.role = "leader"
            me.next_index = dict.fromkeys(me.others, len(me.log))
            me.match_index = dict.fromkeys(me.others, 0)
            send_heartbeats(me)


# --- The log. Its entries are (term, request), and the one at index 0 is a placeholder. ---


def send_heartbeats(me):
    me.set_timer("heartbeat", HEARTBEAT_MS)
    for server in me.others:
        send_entries(me, server)


def send_entries(me, server):
    previous = me.next_index[server] - 1
    term = me.log[previous][0]
    entries = me.log[previous + 1 :]
    send(me, server, "AppendEntries", previous=previous, previous_term=term, entries=entries, commit=me.commit_index)


def on_append_entries(me, leader, request):
    index = request["previous"]
    if request["term"] < me.current_term:
        send(me, leader, "Appended", success=False, index=index)
        return
    me.role = "follower"
    restart_election_timer(me)
    if index >= len(me.log) or me.log[index][0] != request["previous_term"]:
        send(me, leader, "Appended", success=False, index=min(index, len(me.log)))
        return
    for entry in request["entries"]:
        index += 1
        if index == len(me.log) or me.log[index][0] != entry[0]:
            me.log[index:] = [entry]
    save(me)
    commit(me, min(request["commit"], index))
    send(me, leader, "Appended", success=True, index=index)


def on_appended(me, follower, reply):
    if me.role != "leader" or reply["term"] != me.current_term:
        return
    if reply["success"]:
        index = max(me.match_index[follower], reply["index"])
        me.match_index[follower] = index
        me.next_index[follower] = index + 1
        copies = 1 + sum(match >= index for match in me.match_index.values())
        if is_majority(me, copies) and me.log[index][0] == me.current_term:
            commit(me, index)
    elif me.match_index[follower] < reply["index"] < me.next_index[follower]:
        me.next_index[follower] = reply["index"]
        send_entries(me, follower)


HANDLERS = {
    "RequestVote": on_request_vote,
    "Vote": on_vote,
    "AppendEntries": on_append_entries,
    "Appended": on_appended,
}


# --- The store ---


def commit(me, index):
    """Apply the entries up to `index`. `me.sessions` has the last number and result of each client (§6.3)."""
    me.commit_index = max(me.commit_index, index)
    while me.last_applied < me.commit_index:
        me.last_applied += 1
        client, number, command = me.log[me.last_applied][1]
        if number > me.sessions.get(client, (0, None))[0]:
            me.sessions[client] = number, execute(me, *command)
        if me.role == "leader":
            number, result = me.sessions[client]
            me.send(client, {"number": number, "result": result})


def execute(me, verb, key, text=""):
    if verb == "GET":
        return me.values.get(key)
    if verb == "SET":
        me.values[key] = text
        return "OK"
    me.values[key] = me.values.get(key, "") + text
    return len(me.values[key])


def on_inspect(me):
    return me.log[1:], me.commit_index
