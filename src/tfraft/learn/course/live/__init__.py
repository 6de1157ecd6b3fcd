"""A running cluster on a student's functions: `node.py` is one server with the real store, `cluster.py` has several."""
