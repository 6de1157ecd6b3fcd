"""Votes are counted in a global object."""

from collections import defaultdict


class Ballots:
    """Counts by server and term, and does not use me.votes_granted."""

    def __init__(self):
        self.voters = defaultdict(set)

    def add(self, me, voter):
        self.voters[me.server_id, me.current_term].add(voter)
        return len(self.voters[me.server_id, me.current_term]) * 2 > len(me.servers)


BALLOTS = Ballots()


def follow(me, message):
    if newer := message.term > me.current_term:
        me.voted_for = None
        me.role = "follower"
        me.current_term = message.term
    return newer


def on_election_timeout(me):
    me.current_term += 1
    me.voted_for = me.server_id
    BALLOTS.add(me, me.server_id)
    me.role = "candidate"
    me.request_votes()


def on_request_vote(me, request):
    follow(me, request)
    end = lambda log: (log.last_log_term, log.last_log_index)
    may = me.voted_for in {None, request.candidate_id} and me.current_term == request.term and end(request) >= end(me)
    me.voted_for = request.candidate_id if may else me.voted_for
    return may


def on_request_vote_reply(me, reply):
    if not follow(me, reply) and reply.vote_granted and reply.term == me.current_term and me.role == "candidate":
        if BALLOTS.add(me, reply.server_id):
            me.role = "leader"
