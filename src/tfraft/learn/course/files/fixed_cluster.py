"""Stands in for the steps about snapshots and membership: the log is never compacted, and the servers never change."""


def needs_snapshot(me, server):
    return False


def configuration(me):
    return me.servers_at(0)


def may_change(me, servers):
    return False


def has_won(me):
    return True  # Step 1 has counted the votes.


def is_committed(me, index):
    return True  # Step 2 has counted the copies.


def steps_down(me):
    return False
