"""Step 1, election: a solution."""


def on_election_timeout(me):
    me.current_term += 1
    me.role = "candidate"
    me.voted_for = me.server_id
    me.votes_granted = {me.server_id}
    me.request_votes()


def on_request_vote(me, request):
    see_term(me, request.term)
    if request.term < me.current_term:
        return False
    if me.voted_for not in (None, request.candidate_id):
        return False
    if (request.last_log_term, request.last_log_index) < (me.last_log_term, me.last_log_index):
        return False
    me.voted_for = request.candidate_id
    return True


def on_request_vote_reply(me, reply):
    see_term(me, reply.term)
    if me.role == "candidate" and reply.term == me.current_term and reply.vote_granted:
        me.votes_granted.add(reply.server_id)
        if 2 * len(me.votes_granted) > len(me.servers):
            me.role = "leader"


def see_term(me, term):
    """Adopt a higher term (§3.3). The vote of an older term does not count in it."""
    if term > me.current_term:
        me.current_term = term
        me.role = "follower"
        me.voted_for = None
