"""What a node does for its state machine, beyond replicating it. `RaftNode` uses only the interface in `plain.py`.

The key-value store needs much more than that, and `store_service.py` connects its parts:

equipment       the options with which a server sets up the service
admission       the store's conditions for writes: the `cluster_version`, and the `limits` of memory and disk space
shortage        which writes are refused while memory or disk space is short
expansions      keeps commands that add far more than their own size, such as COPY, within the memory limit
large_transactions
                refuses a transaction whose replies would be too large
costs           how long built-in commands are expected to take; `slicing` shortens a batch that would take too long
drafts          the leader runs `scripts` and the methods of `objects` itself, and logs their effects
script_stops    the limits that the scripts and methods of one request share; `method_timer` stops a slow method
call_batch      runs a batch of method calls, and logs their writes together
migration_thread
                migrates a replicated object, while the node serves other keys
object_status   whether this node could serve each of its objects
slow_reads      the backlog of reads
breaks          the time between slow calls, for all other work
held_queries    queries that wait for a change: `watches`, `waits` and `lock_waits`
late_deliveries when to put back the items of a delivery that was not confirmed
slow_log        the commands that took long
freeing         large values are freed between turns

A *draft* is a temporary view of the state, on which the leader runs a script before logging its writes (see
`drafts.py`). A *cluster version* selects the behaviour of the store on all servers (see `cluster_version.py`).
"""
