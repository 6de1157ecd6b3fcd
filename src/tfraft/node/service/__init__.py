"""What a node does for its state machine, beyond replicating it. `RaftNode` uses only the interface in `plain.py`.

The key-value store needs much more than that, and `store_service.py` connects its parts:

admission       the store's conditions for writes: the `cluster_version`, and the `limits` of memory and disk space
costs           how long built-in commands are expected to take; `slicing` shortens a batch that would take too long
drafts          the leader runs `scripts` and the methods of `objects` itself, and logs their effects
slow_reads      the backlog of reads
breaks          the time between slow calls, for all other work
held_queries    queries that wait for a change: `watches`, `waits` and `lock_waits`
slow_log        the commands that took long
freeing         large values are freed between turns

A *draft* is a temporary view of the state, on which the leader runs a script before logging its writes (see
`drafts.py`). A *cluster version* selects the behaviour of the store on all servers (see `cluster_version.py`).
"""
