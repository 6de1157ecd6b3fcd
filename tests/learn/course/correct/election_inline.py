"""No helpers, and the own vote is not in votes_granted."""


def on_election_timeout(me):
    me.role, me.voted_for = "candidate", me.server_id
    me.current_term = me.current_term + 1
    me.votes_granted = set()
    me.request_votes()


def on_request_vote(me, request):
    if request.term > me.current_term:
        me.current_term, me.role, me.voted_for = request.term, "follower", None
    if request.term == me.current_term and (me.voted_for is None or me.voted_for == request.candidate_id):
        if request.last_log_term > me.last_log_term or (
            request.last_log_term == me.last_log_term and request.last_log_index >= me.last_log_index
        ):
            me.voted_for = request.candidate_id
            return True


def on_request_vote_reply(me, reply):
    if reply.term > me.current_term:
        me.current_term, me.role, me.voted_for = reply.term, "follower", None
        return
    if me.role != "candidate" or reply.term < me.current_term or not reply.vote_granted:
        return
    me.votes_granted |= {reply.server_id}
    if len(me.votes_granted) + 1 >= len(me.servers) // 2 + 1:
        me.role = "leader"
