"""Moves data from a Redis or a file into a cluster, and back: `tf-raft import` and `tf-raft export`.

A source (`redis_source`, `snapshot_source`) divides its data into small `parts`. Each part has the commands that write
it, and those that read it back. `transfer` goes through the source twice: first it sends the writes to the target, then
the reads. So memory use does not depend on the size of the data or of a key, and Redis's file formats do not matter.

An import reads all of its source before it changes the cluster: the writes from a Redis are kept in a file (`staging`),
the files of a Redis are loaded by a `temporary_redis`, and a `command_file` is checked to its end.

`directions.py` has the steps of an import and of an export, and is the place to start reading.
"""
