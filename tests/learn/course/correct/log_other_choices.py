"""Refuses once at a conflict, as raft.tla does. Starts over after a refusal. Commits what all servers have."""

from dataclasses import dataclass


@dataclass
class Statistics:
    refusals: int = 0


def on_append_entries(me, request):
    statistics = vars(me).setdefault("statistics", Statistics())
    me.leader_id = request.leader_id
    if me.term_at(request.prev_log_index) != request.prev_log_term:
        statistics.refusals += 1
        return None
    index = request.prev_log_index
    for entry in request.entries:
        index += 1
        if me.term_at(index) is None:
            me.append(entry)
        elif me.term_at(index) != entry.term:
            me.delete_from(index)
            return None
    if me.term_at(me.last_log_index) == me.current_term:  # Only this leader can have sent it.
        index = me.last_log_index
    while me.commit_index < min(index, request.leader_commit):
        me.commit_index += 1
    return True


def on_append_entries_reply(me, reply):
    if reply.success and reply.match_index >= me.match_index[reply.server_id]:
        me.match_index = {**me.match_index, reply.server_id: reply.match_index}
        me.next_index = {**me.next_index, reply.server_id: reply.match_index + 1}
    if not reply.success:
        me.next_index[reply.server_id] = 1


def advance_commit_index(me):
    me.match_index[me.server_id] = me.last_log_index
    everywhere = min(me.match_index.values())
    if everywhere > me.commit_index:
        me.commit_index = everywhere
    for index in range(me.commit_index + 1, me.last_log_index + 1):
        copies = len([match for match in me.match_index.values() if match >= index])
        if copies * 2 > len(me.servers) and me.term_at(index) == me.current_term:
            me.commit_index = index
            break
