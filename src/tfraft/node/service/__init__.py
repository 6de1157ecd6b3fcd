"""What a node does for its state machine, beyond replicating it. `RaftNode` uses only the interface in `plain.py`.

The key-value store needs much more than that, and `store_service.py` connects its parts:

admission       which writes a leader accepts: by `cluster_version`, and by the `limits` of memory and disk space
drafts          the leader runs `scripts` and the methods of `objects` itself, and logs their effects
backlog         bounds the wait for scripts by time: that of `held_writes`, and that of `slow_reads`
breaks          the time between slow scripts, for all other work
held_queries    queries that wait for a change: `watches`, `waits` and `lock_waits`
slow_log        the commands that took long
freeing         large values are freed between turns

A *draft* is a temporary view of the state, on which the leader runs a script before logging its writes (see
`drafts.py`). A *cluster version* selects the behaviour of the store on all servers (see `cluster_version.py`).
"""
