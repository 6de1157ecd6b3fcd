"""Step 3, persistence (§3.8 and Figure 3.1 of Ongaro's dissertation).

A server can stop at any time and start again later. Then it has only what is on its disk. The others rely on what it
told them before: a vote that it forgets could be given twice, and an entry that it forgets could be lost although it
is committed.

Below are solutions of the first two steps; use your own if you like. They never save anything. Your task is to save
what is needed, early enough, and to write on_restart. These are new:

    me.save(value)          writes a value to the disk, in place of the one before: a dict, a list, ...
    me.log                  the log, a list of entries; you can also set it
    me.append_command(command)      adds an entry of the current term with a client's command

and all that `me` had in the first two steps.

    tf-raft learn check persistence         test this file
    tf-raft learn hint persistence          a hint, and one more each time
"""


def on_restart(me, saved):
    """The server starts again. `saved` is what you saved last. If you never saved anything, this is not called.

    At first me.current_term is 0, me.voted_for is None, and the log is empty."""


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
