"""Saves only what has changed, and as late as possible. A new leader appends a no-op. The commit index is saved."""

from __future__ import annotations

from dataclasses import dataclass

last_saved = None


@dataclass
class Disk:
    term: int
    vote: str | None
    entries: list
    committed: int


def flush(me):
    global last_saved
    now = Disk(me.current_term, me.voted_for, list(me.log), me.commit_index)
    if now != last_saved:
        me.save(now)
        last_saved = now


def on_restart(me, saved):
    assert isinstance(saved, Disk)
    me.current_term = saved.term
    me.voted_for = saved.vote
    me.log.extend(saved.entries)
    me.commit_index = saved.committed


def is_current(me, term):
    if term > me.current_term:
        me.current_term, me.role, me.voted_for = term, "follower", None
    return term == me.current_term


def on_election_timeout(me):
    me.current_term, me.role, me.voted_for = me.current_term + 1, "candidate", me.server_id
    me.votes_granted = [me.server_id]
    flush(me)
    me.request_votes()


def on_request_vote(me, request):
    if not is_current(me, request.term) or me.voted_for not in (None, request.candidate_id):
        return False
    if (me.last_log_term, me.last_log_index) > (request.last_log_term, request.last_log_index):
        return False
    me.voted_for = request.candidate_id
    flush(me)
    return True


def on_request_vote_reply(me, reply):
    if is_current(me, reply.term) and me.role == "candidate" and reply.vote_granted:
        if reply.server_id not in me.votes_granted:
            me.votes_granted.append(reply.server_id)
        if len(me.votes_granted) * 2 > len(me.servers):
            me.role = "leader"
            me.append_command("no-op")


def on_append_entries(me, request):
    start, end = request.prev_log_index, request.prev_log_index + len(request.entries)
    if me.term_at(start) != request.prev_log_term:
        return False
    if me.log[start:end] != list(request.entries):
        me.log = me.log[:start] + list(request.entries)
    me.commit_index = max(me.commit_index, min(request.leader_commit, end))
    flush(me)
    return True


def on_append_entries_reply(me, reply):
    peer = reply.server_id
    if not reply.success:
        me.next_index[peer] = me.match_index[peer] + 1
    elif reply.match_index > me.match_index[peer]:
        me.match_index[peer] = reply.match_index
        me.next_index[peer] = reply.match_index + 1


def advance_commit_index(me):
    index = sorted([me.last_log_index, *me.match_index.values()])[(len(me.servers) - 1) // 2]
    if index > me.commit_index and me.log[index - 1].term == me.current_term:
        flush(me)
        me.commit_index = index


def on_client_request(me, command):
    me.append_command(command)
