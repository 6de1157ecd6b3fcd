"""How requests reach the leader, and how each write is executed once.

`routing.py` finds the leader, `session_writes.py` has the write loop, and `retry.py` says whether a write was executed.
"""
