"""Figure 2 of the paper, sentence by sentence."""


def all_servers(me, term):
    if term > me.current_term:
        me.current_term = term
        me.voted_for = None
        me.role = "follower"


def up_to_date(me, request):
    if request.last_log_term != me.last_log_term:
        return request.last_log_term > me.last_log_term
    return request.last_log_index >= me.last_log_index


def on_election_timeout(me):
    me.role = "candidate"
    me.current_term = me.current_term + 1
    me.voted_for = me.server_id
    me.votes_granted = set()
    me.votes_granted.add(me.server_id)
    me.request_votes()


def on_request_vote(me, request):
    all_servers(me, request.term)
    if request.term < me.current_term:
        return False
    is_free = me.voted_for is None or me.voted_for == request.candidate_id
    if is_free and up_to_date(me, request):
        me.voted_for = request.candidate_id
        return True
    return False


def on_request_vote_reply(me, reply):
    all_servers(me, reply.term)
    if me.role != "candidate":
        return
    if reply.term != me.current_term:
        return
    if reply.vote_granted:
        me.votes_granted.add(reply.server_id)
    majority = len(me.servers) // 2 + 1
    if len(me.votes_granted) >= majority:
        me.role = "leader"
