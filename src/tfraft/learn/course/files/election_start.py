"""Step 1, election (§3.3, §3.4 and §3.6.1 of Ongaro's dissertation).

Servers elect a leader. Time is divided into terms, and each term has at most one leader. A follower that does not hear
from a leader for a while becomes a candidate: it starts a new term and asks the others for their votes. A majority of
votes makes it the leader.

Every server of the cluster runs the three functions below. `me` is the server on which a function runs:

    me.server_id            its name, such as "s1"; cannot be changed
    me.servers              the names of all servers, with its own; cannot be changed
    me.role                 "follower", "candidate" or "leader"
    me.current_term         the latest term it has seen, a number
    me.voted_for            the server that it has voted for in the current term, or None
    me.votes_granted        as a candidate: the set of servers that have voted for it
    me.last_log_index       the index of the last entry in its log; cannot be changed
    me.last_log_term        the term of that entry; cannot be changed
    me.request_votes()      sends a RequestVote with its current term to all other servers

Messages can be late, arrive twice, or never. Heartbeats, timers and the disk are not your concern in this step.

    tf-raft learn check election        test this file
    tf-raft learn hint election         a hint, and one more each time
"""


def on_election_timeout(me):
    """The election timeout has elapsed without a message from a leader: start an election.

    - It begins the next term, and becomes a candidate.
    - It votes for itself. That vote is the only one that it has so far.
    - It asks the others for their votes."""


def on_request_vote(me, request):
    """A candidate asks for a vote. Return True to vote for it, and False to refuse.

    The request has: term, candidate_id, last_log_index, last_log_term (the end of the candidate's log).

    - A server that sees a higher term adopts it, becomes a follower, and has not voted in it yet.
    - It refuses a request of an older term.
    - It votes for only one candidate in a term, so it remembers its vote.
    - It refuses if its own last entry has a later term than the candidate's, or the same term and a higher index."""
    return False


def on_request_vote_reply(me, reply):
    """The answer to a request of yours has arrived.

    The reply has: term, server_id (the sender), vote_granted (True or False).

    - A higher term has the same effect as in a request.
    - Only a candidate counts votes, and only those that were granted in its current term.
    - With the votes of more than half of all servers, it becomes the leader."""
