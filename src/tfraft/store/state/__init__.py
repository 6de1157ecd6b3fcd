"""The replicated state: the databases with their keys, and what all databases share.

`database` has the classes that commands work on. `keyspace` stores the keys of a database in `buckets`, and `deadlines`
finds the next key to expire. The other modules have the shared parts: the change feed (`changes`), blocked clients
(`waiters`, `deliveries`), and Lua code (`libraries`).
"""
