"""The keys of locks and elections. The prefix is here because clients do not import the store."""

from typing import Final

LOCK_PREFIX: Final = b"tf-raft:lock:"
"""The store removes the expired fields of such keys first, so changing it needs a new cluster version."""
