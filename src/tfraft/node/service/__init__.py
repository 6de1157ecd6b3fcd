"""What a node does for its state machine, beyond replicating it. `RaftNode` uses only the interface in `plain`.

The key-value store needs much more than that, and `store_service` connects its parts:

admission       which writes a leader accepts: by `cluster_version`, and by the `limits` of memory and disk space
drafts          the leader runs `scripts` and the methods of `objects` itself, and logs their effects
backlog         bounds the wait for scripts by time: that of `held_writes`, and that of `slow_reads`
breaks          the time between slow scripts, for all other work
held_queries    queries that wait for a change: `watches`, `waits` and `lock_waits`
slow_log        the commands that took long
freeing         large values are freed between turns
"""
