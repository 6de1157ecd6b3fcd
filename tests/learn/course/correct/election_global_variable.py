"""Written like a program for one server: the votes are a global variable."""

votes = set()


def on_election_timeout(me):
    global votes
    me.current_term += 1
    me.role, me.voted_for, votes = "candidate", me.server_id, {me.server_id}
    me.request_votes()


def is_current(me, message):
    if message.term > me.current_term:
        me.current_term, me.role, me.voted_for = message.term, "follower", None
        votes.clear()
    return message.term == me.current_term


def on_request_vote(me, request):
    theirs, ours = [(log.last_log_term, log.last_log_index) for log in (request, me)]
    if is_current(me, request) and me.voted_for is None and theirs >= ours:
        me.voted_for = request.candidate_id
    return request.term == me.current_term and me.voted_for == request.candidate_id and theirs >= ours


def on_request_vote_reply(me, reply):
    if is_current(me, reply) and reply.vote_granted and me.role == "candidate":
        votes.add(reply.server_id)
        if len(votes) > len(set(me.servers) - votes):
            me.role = "leader"
