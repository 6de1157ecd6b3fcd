"""Step 3, persistence: a solution."""


def on_election_timeout(me):
    me.current_term += 1
    me.role = "candidate"
    me.voted_for = me.server_id
    me.votes_granted = {me.server_id}
    save(me)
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
    save(me)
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


def on_append_entries(me, request):
    if me.term_at(request.prev_log_index) != request.prev_log_term:
        return False
    index = request.prev_log_index
    for entry in request.entries:
        index += 1
        if me.term_at(index) != entry.term:
            me.delete_from(index)
            me.append(entry)
    me.commit_index = max(me.commit_index, min(request.leader_commit, index))
    save(me)
    return True


def on_append_entries_reply(me, reply):
    follower = reply.server_id
    if reply.success:
        me.match_index[follower] = max(me.match_index[follower], reply.match_index)
        me.next_index[follower] = me.match_index[follower] + 1
    else:
        me.next_index[follower] = max(1, me.next_index[follower] - 1)


def advance_commit_index(me):
    for index in range(me.last_log_index, me.commit_index, -1):
        stored = 1 + sum(match >= index for match in me.match_index.values())
        if 2 * stored > len(me.servers) and me.term_at(index) == me.current_term:
            me.commit_index = index
            return


def on_client_request(me, command):
    me.append_command(command)
    save(me)


def save(me):
    me.save({"term": me.current_term, "vote": me.voted_for, "log": me.log})


def on_restart(me, saved):
    me.current_term = saved["term"]
    me.voted_for = saved["vote"]
    me.log = saved["log"]
