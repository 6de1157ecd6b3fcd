"""Notices that this server has stood still, as when its process was paused or its machine slept.

The leader puts back the items of a server that has been silent for some seconds (see `late_deliveries.py`). When that
server continues, its store and the answers in its sockets still say that the items are for its clients.
"""

import asyncio
from collections.abc import Callable
from typing import Final

from tfraft.node.service.waiting.late_deliveries import SILENT_S
from tfraft.support.system.clocks import slept_s

CHECK_S: Final = 1.0
STANDSTILL_S: Final = SILENT_S - 2 * CHECK_S
"""A longer time between two checks is a standstill. The silence can be longer, since it begins at a heartbeat."""


class Standstills:
    """Counts the standstills of `loop`, for as long as `is_needed` returns true."""

    def __init__(self, loop: asyncio.AbstractEventLoop, is_needed: Callable[[], bool]) -> None:
        self._loop = loop
        self._is_needed = is_needed
        self._count = 0
        self._checked_at = 0.0
        self._timer: asyncio.TimerHandle | None = None

    def count(self) -> int:
        """The number of standstills so far, including one that has just ended."""
        now = self._loop.time() + slept_s()
        if self._timer is None:
            self._timer = self._loop.call_later(CHECK_S, self._check)
        elif now - self._checked_at > STANDSTILL_S:
            self._count += 1
        self._checked_at = now
        return self._count

    def _check(self) -> None:
        self.count()
        self._timer = self._loop.call_later(CHECK_S, self._check) if self._is_needed() else None
