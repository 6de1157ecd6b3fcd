"""Decides whether a request runs, waits or is refused. `rule.py` states the rule.

backlog        the queue in which requests wait: their deadlines, and the turns of clients
held_writes    the writes in the backlog
tail           how much may be in the log, but not yet applied; its limit in bytes is a `window`
turns          the order in which the waiting requests of Redis clients continue after a time slice
copies         a write that is sent again joins its original

What needs knowledge of the key-value store is in `service/`: its conditions (`admission.py`), the expected durations of
commands (`costs.py`), and the backlog of reads (`slow_reads.py`).
"""
