"""Loops and counters instead of set operations."""


def configuration(me):
    servers = me.servers_at(0)
    for index in range(1, me.last_log_index + 1):
        if me.servers_at(index) is not None:
            servers = me.servers_at(index)
    return servers


def is_changing(me):
    for index in range(me.commit_index + 1, me.last_log_index + 1):
        if me.servers_at(index) is not None:
            return True
    return False


def may_change(me, servers):
    old = configuration(me)
    if len(servers - old) + len(old - servers) > 1:
        return False
    if is_changing(me):
        return False
    if me.term_at(me.commit_index) < me.current_term:
        return False
    return True


def has_won(me):
    count = 0
    for server in configuration(me):
        if server in me.votes_granted:
            count += 1
    return count > len(configuration(me)) // 2


def is_committed(me, index):
    count = 0
    for server in configuration(me):
        if server == me.server_id or me.match_index.get(server, 0) >= index:
            count += 1
    return count > len(configuration(me)) // 2


def steps_down(me):
    if me.server_id in configuration(me):
        return False
    return not is_changing(me)
