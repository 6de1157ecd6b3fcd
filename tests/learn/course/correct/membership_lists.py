"""Lists instead of sets."""


def history(me):
    entries = [(index, me.servers_at(index)) for index in range(me.last_log_index + 1)]
    return [(index, servers) for index, servers in entries if servers]


def configuration(me):
    return sorted(history(me)[-1][1])


def may_change(me, servers):
    index, current = history(me)[-1]
    added, removed = servers - current, current - servers
    is_free = index <= me.commit_index and me.current_term == me.term_at(me.commit_index)
    return is_free and len(added) + len(removed) == 1


def has_won(me):
    members = configuration(me)
    return sum(member in me.votes_granted for member in members) >= len(members) // 2 + 1


def is_committed(me, index):
    members = configuration(me)
    have = [member == me.server_id or me.match_index[member] >= index for member in members]
    return have.count(True) > have.count(False)


def steps_down(me):
    index, current = history(me)[-1]
    return not (me.server_id in current or index > me.commit_index)
