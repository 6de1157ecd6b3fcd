"""Moves data from a Redis or a file into a cluster, and back: `tf-raft import` and `tf-raft export`.

A source (`redis_source.py`, `snapshot_source.py`) divides its data into small parts (`parts.py`). Each part has the
commands that write it, and the commands that read it back. `transfer.py` goes through the source twice: first it sends
the writes to the target, then the reads. So memory use does not depend on the size of the data or of a key, and Redis's
file formats do not matter.

An import reads all of its source before it changes the cluster. The writes from a Redis are kept in a file
(`staging.py`). The files of a Redis are loaded by a temporary server (`temporary_redis.py`). A file of commands is
checked to its end (`command_file.py`).

`directions.py` and `file_export.py` have the steps of an import and of an export, and are the place to start reading.
"""
