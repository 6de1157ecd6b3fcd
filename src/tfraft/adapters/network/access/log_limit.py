"""Limits log messages that remote clients can cause, so that they cannot fill the disk."""

from typing import Final

INTERVAL_S: Final = 60.0


class LogLimit:
    """Permits one message per `INTERVAL_S`."""

    def __init__(self) -> None:
        self._due_at_s = float("-inf")

    def is_due(self, now_s: float) -> bool:
        """Whether to log a message now. If so, the next interval begins."""
        if now_s < self._due_at_s:
            return False
        self._due_at_s = now_s + INTERVAL_S
        return True
