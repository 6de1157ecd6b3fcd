"""The parts of the format in which Redis stores values, for DUMP and RESTORE (see `store/dump_format.py`)."""
