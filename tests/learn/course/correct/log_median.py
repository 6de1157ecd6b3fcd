"""Deletes a conflict when it refuses, halves next_index, and commits the median."""


def on_append_entries(me, request):
    prev = request.prev_log_index
    if prev > me.last_log_index:
        return False
    if me.term_at(prev) != request.prev_log_term:
        me.delete_from(prev)
        return False
    new = list(request.entries)
    same = 0
    while same < len(new) and me.term_at(prev + 1 + same) == new[same].term:
        same += 1
    if same < len(new):
        me.delete_from(prev + 1 + same)
        for entry in new[same:]:
            me.append(entry)
    known = min(request.leader_commit, prev + len(new))
    if known > me.commit_index:
        me.commit_index = known
    return True


def on_append_entries_reply(me, reply):
    who = reply.server_id
    if not reply.success:
        me.next_index[who] = max(me.match_index[who] + 1, me.next_index[who] // 2)
    elif reply.match_index > me.match_index[who]:
        me.match_index[who] = reply.match_index
        me.next_index[who] = reply.match_index + 1


def advance_commit_index(me):
    stored = sorted([me.last_log_index, *me.match_index.values()], reverse=True)
    median = stored[len(me.servers) // 2]
    if median > me.commit_index and me.term_at(median) == me.current_term:
        me.commit_index = median
