"""Ready-made clusters behind one interface, `cluster.py`.

* `local/` has the clusters whose nodes this process starts, and `faults.py` the faults that can be injected into them.
* `remote/` reaches a running cluster through the addresses of its servers.
* `trace/` merges the steps of all nodes into one trace.
"""
