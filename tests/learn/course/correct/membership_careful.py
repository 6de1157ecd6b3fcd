"""Changes only when all is committed and a new server has caught up, and keeps three servers."""

from typing import NamedTuple


class Configuration(NamedTuple):
    index: int
    members: frozenset

    def is_quorum(self, servers):
        return len(self.members.intersection(servers)) > len(self.members) / 2


def current(me):
    for index in range(me.last_log_index, -1, -1):
        if servers := me.servers_at(index):
            return Configuration(index, frozenset(servers))


def configuration(me):
    return current(me).members


def may_change(me, servers):
    members = current(me).members
    if me.commit_index != me.last_log_index or me.term_at(me.last_log_index) != me.current_term:
        return False
    if any(me.match_index[new] < me.commit_index for new in servers - members):
        return False
    return len(servers) >= 3 and len(servers.symmetric_difference(members)) == 1


def has_won(me):
    if current(me).is_quorum(me.votes_granted):
        return True


def is_committed(me, index):
    matches = {**me.match_index, me.server_id: me.last_log_index}
    return current(me).is_quorum(server for server in matches if matches[server] >= index)


def steps_down(me):
    latest = current(me)
    return me.commit_index >= latest.index and me.server_id not in latest.members
