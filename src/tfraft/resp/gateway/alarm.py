"""A single timer for several purposes: it fires at the earliest time that was asked for."""

import asyncio
from collections.abc import Callable
from math import inf


class Alarm:
    """Calls `on_due` with the seconds by which the call is late. `on_due` must ask again for any later time."""

    def __init__(self, loop: asyncio.AbstractEventLoop, on_due: Callable[[float], None]) -> None:
        self._loop = loop
        self._on_due = on_due
        self._timer: asyncio.TimerHandle | None = None
        self.due_at = inf

    def fire_by(self, due_at: float) -> None:
        """Fire at `due_at`, unless the alarm is set for an earlier time."""
        if due_at < self.due_at:
            self.cancel()
            self.due_at = due_at
            self._timer = self._loop.call_at(due_at, self._fire)

    def cancel(self) -> None:
        """Do not fire."""
        if self._timer is not None:
            self._timer.cancel()
        self._timer = None
        self.due_at = inf

    def _fire(self) -> None:
        late_s = self._loop.time() - self.due_at
        self._timer = None
        self.due_at = inf
        self._on_due(late_s)
