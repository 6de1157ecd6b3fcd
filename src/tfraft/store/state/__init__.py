"""The replicated state: the databases with their keys, and what all databases share.

`database.py` has the classes that commands work on. `keyspace.py` stores the keys of a database in buckets
(`buckets.py`), and `deadlines.py` finds the next key to expire. The other modules have the shared parts: the change
feed (`changes.py`), blocked clients (`waiters.py`, `deliveries.py`), and Lua code (`libraries.py`).
"""
