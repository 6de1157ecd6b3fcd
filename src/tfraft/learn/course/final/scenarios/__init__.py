"""The scenes of the final step, their runs, and the actions of which the runs are made.

A *play* is a function that scripts one run with actions such as "elect s1".

directed_network
                what scenes are made of, the audit at the end of each run, and its continuations after crashes
plays           the runs of the scenes about elections, the log and crashes
replication     the run for a node that copies entries, but does not commit them yet
past_plays      the runs in which a server has state left from an earlier term or role
repair_plays    the runs in which a log is repaired in several messages
client_plays    the runs about reads and repeated requests
busy_plays      long random runs with a busy leader and a slow follower
long_delays     runs in which faults, messages and retries take up to minutes
old_messages    a few messages of each kind, for those runs
scenes          the scenes by milestone, and random runs
long_logs       actions that write until a node takes a snapshot
snapshot_scenes the scenes about snapshots
cost            messages and bytes per write, and the scenes about waste
"""
