"""Step 2, the log: a solution."""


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
