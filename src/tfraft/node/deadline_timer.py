"""The timer of a node. After a delay, the node reads its messages before a timeout takes effect."""

from collections.abc import Callable

from tfraft.ports import ScheduledCall, Scheduler

READ_GRACE_S = 0.01
"""After a delay, the time for reading pending messages before the election timer may expire."""


class DeadlineTimer:
    """Calls `on_due(now)` at the deadline.

    If it fires more than `late_s` late, the process was suspended or overloaded, and a heartbeat may be waiting in its
    socket. In that case, `on_due` is delayed by `READ_GRACE_S`."""

    def __init__(self, loop: Scheduler, late_s: float, on_due: Callable[[float], None]) -> None:
        self._loop = loop
        self._late_s = late_s
        self._on_due = on_due
        self._timer: ScheduledCall | None = None
        self.at = float("inf")
        """The time at which the timer fires; infinity if it is not set."""
        self._was_late = False

    def set(self, deadline: float) -> None:
        """Set the timer to `deadline`.

        This is only necessary if `deadline` is before `at`. Most deadlines are postponed: the timer then fires too
        early, and the node sets it again."""
        self.cancel()
        self.at = deadline
        self._timer = self._loop.call_at(deadline, self._on_timer)

    def cancel(self) -> None:
        """Cancel the timer."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
            self.at = float("inf")

    def _on_timer(self) -> None:
        now = self._loop.time()
        at = self.at
        self._timer = None
        self.at = float("inf")
        if now - at > self._late_s and not self._was_late:
            self._was_late = True
            self.set(now + READ_GRACE_S)
            return
        self._was_late = False
        self._on_due(now)
