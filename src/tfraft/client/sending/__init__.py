"""How requests reach the leader (`routing.py`), and how each write is executed once (`session_writes.py`).

Whether a write was executed is decided in `client/retry.py`, which the port for Redis clients uses, too.
"""
