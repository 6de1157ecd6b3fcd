"""The Python client. The classes that users call are in this folder.

* `typed/` has a typed method for each command.
* `locking/` has locks, leases and elections.
* `sending/` sends requests to the leader, and ensures that each write is executed only once.
* `tcp/` has the connections to the servers of a running cluster.
"""
