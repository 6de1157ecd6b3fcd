"""Benchmarks. `python -m bench` runs all of them, `python -m bench.interfaces` a single one.

They print tables and do not fail, because results depend on the machine and its load.
"""
