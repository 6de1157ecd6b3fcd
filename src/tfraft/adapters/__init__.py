"""Implementations of the ports in `tfraft.ports`.

`network` connects nodes, `state` stores persistent state.
"""
