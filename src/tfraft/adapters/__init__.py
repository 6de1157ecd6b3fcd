"""Implementations of the ports in `tfraft.ports`.

`network` connects nodes, `state` stores persistent state, and `security` has users, passwords and certificates.
"""
