"""Figure 2 of the paper, sentence by sentence. Its rule for the follower can lower the commit index."""


def on_append_entries(me, request):
    if request.term < me.current_term:
        return False
    if request.prev_log_index > me.last_log_index:
        return False
    if me.term_at(request.prev_log_index) != request.prev_log_term:
        return False
    for index, entry in enumerate(request.entries, request.prev_log_index + 1):
        if index <= me.last_log_index and me.term_at(index) != entry.term:
            me.delete_from(index)
        if index > me.last_log_index:
            me.append(entry)
    last_new = request.prev_log_index + len(request.entries)
    if request.leader_commit > me.commit_index:
        me.commit_index = min(request.leader_commit, last_new)
    return True


def on_append_entries_reply(me, reply):
    if reply.success:
        me.match_index[reply.server_id] = reply.match_index
        me.next_index[reply.server_id] = reply.match_index + 1
    elif me.next_index[reply.server_id] > 1:
        me.next_index[reply.server_id] -= 1


def advance_commit_index(me):
    for n in range(me.commit_index + 1, me.last_log_index + 1):
        if me.term_at(n) != me.current_term:
            continue
        count = 1
        for server in me.servers:
            if server != me.server_id and me.match_index[server] >= n:
                count += 1
        if count > len(me.servers) // 2:
            me.commit_index = n
