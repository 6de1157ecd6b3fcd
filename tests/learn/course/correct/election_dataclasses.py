"""Dataclasses and own attributes. A candidate skips terms, and gives up when it can no longer win."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import Enum


class Role(str, Enum):
    FOLLOWER = "follower"
    CANDIDATE = "candidate"
    LEADER = "leader"


@dataclass(frozen=True, order=True)
class LogEnd:
    term: int
    index: int


@dataclass
class Tally:
    yes: list[str] = field(default_factory=list)
    no: list[str] = field(default_factory=list)


def end_of(log) -> LogEnd:
    return LogEnd(log.last_log_term, log.last_log_index)


def step_down(me, term: int) -> None:
    me.role, me.current_term, me.voted_for, me.votes_granted = Role.FOLLOWER, term, None, None


def on_election_timeout(me):
    me.elections = getattr(me, "elections", 0) + 1
    me.current_term += 2
    me.role, me.voted_for = Role.CANDIDATE, me.server_id
    me.tally = Tally(yes=[me.server_id])
    me.request_votes()


def on_request_vote(me, request):
    if request.term > me.current_term:
        step_down(me, request.term)
    if request.term == me.current_term and not me.voted_for and end_of(request) >= end_of(me):
        me.voted_for = request.candidate_id
        return 1
    return 0


def on_request_vote_reply(me, reply):
    if me.role != Role.CANDIDATE or reply.term < me.current_term:
        return
    if reply.term > me.current_term:
        step_down(me, reply.term)
        return
    votes = me.tally.yes if reply.vote_granted else me.tally.no
    if reply.server_id not in votes:
        votes.append(reply.server_id)
    if len(me.tally.yes) > len(me.servers) / 2:
        me.role = Role.LEADER
    elif len(me.tally.no) > len(me.servers) / 2:
        me.role = Role.FOLLOWER
