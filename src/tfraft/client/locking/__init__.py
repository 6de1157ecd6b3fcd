"""Locks, leases and elections. `contender.py` explains how they work."""
