"""What a node refuses because of what its server has found out. `server/joining/other_clusters.py` decides that."""

from dataclasses import dataclass


@dataclass(slots=True)
class Refusals:
    """Each field is the reason that callers are given, and is empty while nothing is refused."""

    clients: str = ""
    """For reads and new writes. Sessions still open, and keys still expire."""
    backups: str = ""
    growth: str = ""
    """For adding a second member to a cluster of one."""
