"""A correct node with snapshots, from Figures 2 and 13 of the paper. Each message is a dict, and has its own handler.

The term and vote, the log, and the snapshot are saved separately, like three files. A snapshot is saved before the log
that it shortens, so a server that restarts may find entries that the snapshot has already replaced.
"""

import random

THRESHOLD = 16
EMPTY_SNAPSHOT = {"index": 0, "term": 0, "data": {}, "sessions": {}}


def on_start(me, saved):
    me.disk = saved or {"term": 0, "voted_for": None, "log_offset": 0, "log": [], "snapshot": EMPTY_SNAPSHOT}
    me.current_term = me.disk["term"]
    me.voted_for = me.disk["voted_for"]
    me.log_offset = me.disk["log_offset"]
    me.log = list(me.disk["log"])
    me.snapshot = me.disk["snapshot"]
    me.role = "follower"
    me.peers = [server for server in me.servers if server != me.server_id]
    me.waiting = {}
    trim_log(me)
    load_snapshot(me)
    reset_election_timer(me)


def on_inspect(me):
    return me.log, me.commit_index, me.log_offset


def save_term_and_vote(me):
    me.disk.update({"term": me.current_term, "voted_for": me.voted_for})
    me.save(me.disk)


def save_log(me):
    me.disk.update({"log_offset": me.log_offset, "log": list(me.log)})
    me.save(me.disk)


def save_snapshot(me):
    me.disk.update({"snapshot": me.snapshot})
    me.save(me.disk)


def send(me, server, kind, **fields):
    me.send(server, {"type": kind, "term": me.current_term, **fields})


def last_log_index(me):
    return me.log_offset + len(me.log)


def term_at(me, index):
    if index == me.snapshot["index"]:
        return me.snapshot["term"]
    return me.log[index - me.log_offset - 1]["term"]


def reset_election_timer(me):
    me.set_timer("election", random.randint(150, 300))


def step_down(me, term):
    if me.role == "leader":
        me.cancel_timer("heartbeat")
        reset_election_timer(me)
    me.role = "follower"
    me.current_term = term
    me.voted_for = None
    save_term_and_vote(me)


def on_timer(me, name):
    if name == "heartbeat":
        broadcast(me)
    else:
        start_election(me)


def on_message(me, sender, message):
    HANDLERS[message["type"]](me, sender, message)


def on_request(me, client, number, command):
    if me.role != "leader":
        return
    me.log.append({"term": me.current_term, "client": client, "number": number, "command": command})
    save_log(me)
    me.waiting[client] = number
    broadcast(me)


def start_election(me):
    me.role = "candidate"
    me.current_term += 1
    me.voted_for = me.server_id
    save_term_and_vote(me)
    me.votes = {me.server_id}
    reset_election_timer(me)
    for peer in me.peers:
        send(me, peer, "RequestVote", last_index=last_log_index(me), last_term=term_at(me, last_log_index(me)))


def on_request_vote(me, sender, message):
    if message["term"] > me.current_term:
        step_down(me, message["term"])
    own_term = term_at(me, last_log_index(me))
    is_up_to_date = (message["last_term"], message["last_index"]) >= (own_term, last_log_index(me))
    granted = message["term"] == me.current_term and me.voted_for in (None, sender) and is_up_to_date
    if granted:
        me.voted_for = sender
        save_term_and_vote(me)
        reset_election_timer(me)
    send(me, sender, "RequestVoteReply", granted=granted)


def on_request_vote_reply(me, sender, message):
    if message["term"] > me.current_term:
        step_down(me, message["term"])
    if me.role != "candidate" or message["term"] < me.current_term or not message["granted"]:
        return
    me.votes.add(sender)
    if len(me.votes) > len(me.servers) // 2:
        me.role = "leader"
        me.cancel_timer("election")
        me.next_index = dict.fromkeys(me.peers, last_log_index(me) + 1)
        me.match_index = dict.fromkeys(me.peers, 0)
        broadcast(me)


def broadcast(me):
    me.set_timer("heartbeat", 50)
    for peer in me.peers:
        replicate(me, peer)


def replicate(me, peer):
    prev_index = me.next_index[peer] - 1
    if prev_index < me.snapshot["index"]:
        send(me, peer, "InstallSnapshot", snapshot=me.snapshot)
        return
    entries = me.log[prev_index - me.log_offset :]
    prev_term = term_at(me, prev_index)
    send(me, peer, "AppendEntries", prev_index=prev_index, prev_term=prev_term, entries=entries, commit=me.commit_index)


def on_append_entries(me, sender, message):
    if message["term"] > me.current_term:
        step_down(me, message["term"])
    if message["term"] < me.current_term:
        send(me, sender, "AppendEntriesReply", success=False, index=last_log_index(me))
        return
    me.role = "follower"
    reset_election_timer(me)
    index = message["prev_index"]
    if index > last_log_index(me):
        send(me, sender, "AppendEntriesReply", success=False, index=last_log_index(me))
        return
    if index > me.snapshot["index"] and term_at(me, index) != message["prev_term"]:
        send(me, sender, "AppendEntriesReply", success=False, index=me.commit_index)
        return
    for entry in message["entries"]:
        index += 1
        if index <= me.snapshot["index"]:
            continue
        if index <= last_log_index(me) and term_at(me, index) != entry["term"]:
            del me.log[index - me.log_offset - 1 :]
        if index > last_log_index(me):
            me.log.append(entry)
    save_log(me)
    apply_through(me, min(message["commit"], index))
    send(me, sender, "AppendEntriesReply", success=True, index=index)


def on_append_entries_reply(me, sender, message):
    if message["term"] > me.current_term:
        step_down(me, message["term"])
    if me.role != "leader" or message["term"] < me.current_term:
        return
    if message["success"]:
        record_match(me, sender, message["index"])
    elif me.match_index[sender] <= message["index"] < me.next_index[sender] - 1:
        me.next_index[sender] = message["index"] + 1
        replicate(me, sender)


def on_install_snapshot(me, sender, message):
    if message["term"] > me.current_term:
        step_down(me, message["term"])
    if message["term"] < me.current_term:
        send(me, sender, "InstallSnapshotReply", index=0)
        return
    me.role = "follower"
    reset_election_timer(me)
    snapshot = message["snapshot"]
    if snapshot["index"] > me.commit_index:
        me.snapshot = snapshot
        trim_log(me)
        save_snapshot(me)
        save_log(me)
        load_snapshot(me)
    send(me, sender, "InstallSnapshotReply", index=snapshot["index"])


def on_install_snapshot_reply(me, sender, message):
    if message["term"] > me.current_term:
        step_down(me, message["term"])
    if me.role == "leader" and message["term"] == me.current_term:
        record_match(me, sender, message["index"])


HANDLERS = {
    "RequestVote": on_request_vote,
    "RequestVoteReply": on_request_vote_reply,
    "AppendEntries": on_append_entries,
    "AppendEntriesReply": on_append_entries_reply,
    "InstallSnapshot": on_install_snapshot,
    "InstallSnapshotReply": on_install_snapshot_reply,
}


def record_match(me, peer, index):
    if index <= me.match_index[peer]:
        return
    me.match_index[peer] = index
    me.next_index[peer] = index + 1
    majority_index = sorted([last_log_index(me), *me.match_index.values()])[(len(me.servers) - 1) // 2]
    if majority_index > me.commit_index and term_at(me, majority_index) == me.current_term:
        apply_through(me, majority_index)
    if index < last_log_index(me):
        replicate(me, peer)


def apply_through(me, index):
    while me.commit_index < index:
        entry = me.log[me.commit_index - me.log_offset]
        me.commit_index += 1
        apply(me, entry["client"], entry["number"], entry["command"])
    if me.commit_index - me.snapshot["index"] >= THRESHOLD:
        take_snapshot(me)


def apply(me, client, number, command):
    if client not in me.sessions or number > me.sessions[client][0]:
        me.sessions[client] = number, execute(me, *command)
    if me.waiting.get(client) == number:
        del me.waiting[client]
        me.send(client, {"number": number, "result": me.sessions[client][1]})


def execute(me, verb, key, text=None):
    if verb == "SET":
        me.data[key] = text
        return "OK"
    if verb == "APPEND":
        me.data[key] = me.data.get(key, "") + text
        return len(me.data[key])
    return me.data.get(key)


def take_snapshot(me):
    term = term_at(me, me.commit_index)
    me.snapshot = {"index": me.commit_index, "term": term, "data": dict(me.data), "sessions": dict(me.sessions)}
    trim_log(me)
    save_snapshot(me)
    save_log(me)


def trim_log(me):
    """Keep the entries after the snapshot, unless the log disagrees with the snapshot."""
    count = me.snapshot["index"] - me.log_offset
    if 0 < count <= len(me.log) and me.log[count - 1]["term"] != me.snapshot["term"]:
        me.log = []
    me.log = me.log[count:]
    me.log_offset = me.snapshot["index"]


def load_snapshot(me):
    me.commit_index = me.snapshot["index"]
    me.data = dict(me.snapshot["data"])
    me.sessions = dict(me.snapshot["sessions"])
