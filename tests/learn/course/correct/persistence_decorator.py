"""A decorator saves after each function, as JSON."""

import functools
import json


def persist(me):
    entries = [[entry.term, entry.command] for entry in me.log]
    me.save(json.dumps([me.current_term, me.voted_for, entries]))


def persistent(function):
    @functools.wraps(function)
    def wrapper(me, *arguments):
        try:
            return function(me, *arguments)
        finally:
            persist(me)

    return wrapper


def on_restart(me, saved):
    term, vote, entries = json.loads(saved)
    for me.current_term, command in entries:
        me.append_command(command)
    me.current_term, me.voted_for = term, vote


def observe(me, message):
    if message.term > me.current_term:
        me.role = "follower"
        me.voted_for = None
        me.current_term = message.term


def on_election_timeout(me):
    me.current_term += 1
    me.voted_for = me.server_id
    persist(me)
    me.role = "candidate"
    me.votes_granted = {me.server_id}
    me.request_votes()


@persistent
def on_request_vote(me, request):
    observe(me, request)
    log_ok = (request.last_log_term, request.last_log_index) >= (me.last_log_term, me.last_log_index)
    grant = request.term == me.current_term and log_ok and me.voted_for in (None, request.candidate_id)
    if grant:
        me.voted_for = request.candidate_id
    return grant


def on_request_vote_reply(me, reply):
    observe(me, reply)
    if reply.vote_granted and (me.role, me.current_term) == ("candidate", reply.term):
        me.votes_granted |= {reply.server_id}
        if len(me.votes_granted) > len(me.servers) // 2:
            me.role = "leader"


@persistent
def on_append_entries(me, request):
    if me.term_at(request.prev_log_index) != request.prev_log_term:
        return False
    for offset, entry in enumerate(request.entries):
        index = request.prev_log_index + 1 + offset
        if me.term_at(index) != entry.term:
            del me.log[index - 1 :]
            me.log.append(entry)
    if request.leader_commit > me.commit_index:
        me.commit_index = min(request.leader_commit, request.prev_log_index + len(request.entries))
    return True


def on_append_entries_reply(me, reply):
    if reply.success:
        me.match_index[reply.server_id] = reply.match_index
        me.next_index[reply.server_id] = reply.match_index + 1
    else:
        me.next_index[reply.server_id] = max(1, me.next_index[reply.server_id] - 1)


def advance_commit_index(me):
    index = me.last_log_index
    while index > me.commit_index and me.term_at(index) == me.current_term:
        if sum(1 for match in me.match_index.values() if match >= index) >= len(me.servers) // 2:
            me.commit_index = index
        index -= 1


@persistent
def on_client_request(me, command):
    me.append_command(command)
