"""The connections of `connect` to the servers of a running cluster. Start with `connection.py`."""
