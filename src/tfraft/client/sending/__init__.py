"""How requests reach the leader (`routing.py`), and how each write is executed once (`session_writes.py`).

Whether a write was executed is decided in `client/retry.py`, which the port for Redis clients uses, too.

A write that is in doubt may have been executed, or may still be, so it is only sent again with the same sequence number
(see `write.py`). A client has several sessions at a time. A *lane* is the position of one of them, which a new session
takes over when the old one ends (see `session_writes.py`).
"""
