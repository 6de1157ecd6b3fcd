"""Ranks: levels of permissions. Each includes all lower ones."""

from enum import IntEnum
from typing import Final


class Rank(IntEnum):
    """A level of permissions. READ, WRITE and ADMIN are the roles that users can have."""

    UNAUTHENTICATED = 0
    """Not authenticated."""
    READ = 1
    """May read the store and the state of the cluster."""
    WRITE = 2
    """May also change the store."""
    ADMIN = 3
    """May also change the cluster and its nodes, read the log, and take backups."""
    NODE = 4
    """A server of the cluster, or one that is about to join."""


ROLES: Final = {rank.name.lower(): rank for rank in (Rank.READ, Rank.WRITE, Rank.ADMIN)}
"""The ranks that users can have, by role name."""
