"""Decides whether memory or disk space is short."""

from tfraft.node.shortage import Shortage


class Limits:
    """One server's view of the memory and disk space of the cluster."""

    def __init__(self) -> None:
        self.shortage: Shortage | None = None
        """Why the leader refuses to add data; None if there is room."""
