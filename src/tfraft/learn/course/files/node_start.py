"""Step 6, the whole node (Figure 3.1 and §6.3 of Ongaro's dissertation; Figure 2 and §8 of the paper).

So far, the cluster has sent your messages and run your timers. Now you write all of it: a key-value store on Raft, with
elections, the log and persistence, but without membership changes. The check judges what clients see, while servers
crash and messages are late, arrive twice, or never.

This file runs already, and has a section of empty functions for each of five milestones: elections, replication, log,
crashes and clients. Check it now: the check says what to write, one milestone at a time.

Your functions of steps 1 to 3 have their places here, and their requests have the same fields. Copy each one when
its milestone asks for it, keep the parameters that it has here, and replace these:

    me.request_votes()      send(me, server, "RequestVote", ...) for each server in me.others
    return True             send(me, sender, "RequestVoteReply", vote_granted=True), and then return; likewise for
                            False, and for an AppendEntriesReply
    request.candidate_id    sender; also for request.leader_id and reply.server_id
    me.last_log_index       len(me.log)
    me.last_log_term        term_at(me, len(me.log))
    me.term_at(index)       term_at(me, index)
    me.append(entry)        me.log.append(entry)
    me.delete_from(index)   del me.log[index - 1 :]
    me.append_command(command)      me.log.append(Entry(me.current_term, client, number, command))

Every server loads this file for itself, and the cluster calls on_start, on_timer, on_message and on_request. You may
change all the rest, including the messages. `me` begins with only this:

    me.server_id            its name, such as "s1"
    me.servers              the names of all servers, with its own
    me.send(name, message)  sends a copy of any value, such as a dict, to a server or a client
    me.set_timer(name, ms)  calls on_timer once after this time; replaces the timer of the same name
    me.cancel_timer(name)   stops a timer
    me.now                  its clock in milliseconds
    me.save(value)          writes a copy of any value to the disk, in place of the one before
    me.role                 you set it to "follower", "candidate" or "leader"; clients look for the leader by it
    me.current_term         you set it; the check uses it to aim its faults
    me.voted_for            you set it to a name or None; the check follows the votes by it

Add any other attributes, as on_start does. For random numbers, use the module `random`.

A server can crash at any moment, even between a send and the save that follows it. A clock can stand still for a while.
In a healthy network a message takes 10 ms, so heartbeats every 50 ms and election timeouts of 150 to 300 ms work well;
keep timeouts below one second. A healthy cluster must keep its leader, and any majority must answer within 20 s, even
if old messages keep arriving. Partitions, messages and the retries of clients can take minutes.

A client numbers its requests 1, 2, 3, and sends each one again, to any server, until it has an answer. Execute it only
once. A server that is not the leader may ignore it. The commands and their results are:

    ("GET", key)            the value, or None if there is none
    ("SET", key, value)     "OK"
    ("APPEND", key, text)   the length of the value after the text was added to its end; a missing value is empty

The check sends only ASCII, so a length in bytes and one in characters are the same. Snapshots are optional, and are
judged if you add --snapshots.

    tf-raft learn check node        test this file; it shows what you print
    tf-raft learn debug node        step through a run, with your prints and the attributes of `me`
    tf-raft learn hint node         a hint for your milestone, and one more each time
"""

import random
from collections import namedtuple
from types import SimpleNamespace

Entry = namedtuple("Entry", "term client number command")


# --- The skeleton: state, timers and messages ---


def on_start(me, saved):
    """The server starts, with an empty memory and no timers. `saved` is what you saved last, or None."""
    me.others = [server for server in me.servers if server != me.server_id]
    me.voted_for = None
    me.votes_granted = set()
    me.log = []  # Entries are numbered from 1, so entry 1 is me.log[0].
    me.commit_index = 0
    me.last_applied = 0  # The index of the last entry that it has executed.
    me.next_index = {}
    me.match_index = {}
    me.values = {}  # The store: the value of each key.
    me.sessions = {}  # For milestone 5: what it remembers of each client.
    if saved is not None:
        on_restart(me, saved)
    restart_election_timer(me)


def on_timer(me, name):
    """The timer of this name has elapsed. It fires again only if you set it again."""
    if name == "election" and me.role != "leader":
        on_election_timeout(me)
    elif name == "heartbeat" and me.role == "leader":
        send_heartbeats(me)
    elif name not in ("election", "heartbeat"):
        raise ValueError(f"unknown timer {name!r}")


def on_message(me, sender, message):
    """A message of the server `sender` has arrived."""
    message = SimpleNamespace(**message)  # Allows message.term instead of message["term"].
    see_term(me, message.term)
    if message.type == "RequestVote":
        on_request_vote(me, sender, message)
    elif message.type == "RequestVoteReply":
        on_request_vote_reply(me, sender, message)
    elif message.type == "AppendEntries":
        on_append_entries(me, sender, message)
    elif message.type == "AppendEntriesReply":
        on_append_entries_reply(me, sender, message)
    else:
        raise ValueError(f"unknown message type {message.type!r}")


def on_inspect(me):
    """Shows your log and commit index to the check. Each entry has a term.

    With snapshots, also return the number of entries discarded before the log; the commit index includes them."""
    return me.log, me.commit_index


def send(me, server, message_type, **fields):
    """Send a message with your current term, as in send(me, "s2", "RequestVoteReply", vote_granted=True)."""
    me.send(server, {"type": message_type, "term": me.current_term, **fields})


def restart_election_timer(me):
    me.set_timer("election", random.uniform(150, 300))


def term_at(me, index):
    """The term of an entry: 0 for index 0, None if there is no such entry."""
    if index == 0:
        return 0
    return me.log[index - 1].term if 0 < index <= len(me.log) else None


# --- Milestone 1: elections ---


def see_term(me, term):
    """A message with this term has arrived. This runs before the function for the message."""


def on_election_timeout(me):
    """The election timeout has elapsed without a message from a leader. As in step 1."""


def on_request_vote(me, sender, request):
    """A candidate asks for a vote. As in step 1.

    Give your RequestVote the fields last_log_index and last_log_term, which matter from milestone 3 on."""


def on_request_vote_reply(me, sender, reply):
    """A server has answered your RequestVote. As in step 1. The field of a RequestVoteReply is vote_granted."""


def send_heartbeats(me):
    """You are the leader, and it is time to send an AppendEntries to each follower."""


def on_append_entries(me, sender, request):
    """A leader sends a heartbeat. From milestone 2 on, it has entries, as in step 2.

    The fields are then prev_log_index, prev_log_term, entries and leader_commit."""


# --- Milestone 2: replication ---


def on_request(me, client, number, command):
    """A client sends a command. Like on_client_request in step 3, but it can arrive at any server."""


def on_append_entries_reply(me, sender, reply):
    """A follower has answered. As in step 2. The fields of an AppendEntriesReply are success and match_index."""


# --- Milestone 3: log ---


def advance_commit_index(me):
    """As in step 2. Call it when a match index has risen."""


def apply_committed(me):
    """Execute the entries after me.last_applied that are committed.

    Answer a client with me.send(client, {"number": number, "result": result})."""


def execute(me, command):
    """Execute a command such as ("SET", "x", "1") on me.values, and return its result."""


# --- Milestone 4: crashes ---


def persist(me):
    """Save what must survive a crash, with me.save(). As in step 3."""


def on_restart(me, saved):
    """The server starts again. `saved` is what you saved last. As in step 3."""


# --- Milestone 5: clients ---


def execute_once(me, entry):
    """Execute the request in a committed entry unless it was executed before, and return its result."""
