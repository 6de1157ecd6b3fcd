"""The building blocks of RDB, the format in which Redis saves values, for DUMP and RESTORE (see
`store/dump_format.py`)."""
