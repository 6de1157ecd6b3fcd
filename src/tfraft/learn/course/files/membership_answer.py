"""Step 5, membership: a solution."""


def latest(me):
    """The index of the latest configuration in the log."""
    index = me.last_log_index
    while me.servers_at(index) is None:
        index -= 1
    return index


def configuration(me):
    return me.servers_at(latest(me))


def may_change(me, servers):
    if len(servers ^ configuration(me)) != 1:
        return False
    if latest(me) > me.commit_index:
        return False
    return me.term_at(me.commit_index) == me.current_term


def has_won(me):
    return is_majority(me, me.votes_granted)


def is_committed(me, index):
    stored = {server for server, match in me.match_index.items() if match >= index}
    return is_majority(me, stored | {me.server_id})


def is_majority(me, servers):
    members = configuration(me)
    return 2 * len(servers & members) > len(members)


def steps_down(me):
    return me.server_id not in configuration(me) and latest(me) <= me.commit_index
