"""Advances log time when the state machine has a deadline, such as the expiry of a key, and no entries arrive.

Log time normally advances with each entry. An expired key ends on every server with the first entry whose timestamp
is late enough; no server uses its own clock. If many keys end together, further entries remove them.
"""

from collections.abc import Callable
from math import inf
from typing import Final

from tfraft.core.requests import Answer, ClientRequest
from tfraft.node.clock import LogClock
from tfraft.ports import OnAnswer, ScheduledCall, Scheduler
from tfraft.store.sessions import Sessions

PAUSE_S: Final = 0.1
"""Minimum interval between entries that only advance the time, so that keys with similar deadlines expire together."""
SHORT_PAUSE_S: Final = 0.025
"""The interval if the next deadline is 1 ms after log time, as it is while the store has overdue keys."""

MIN_WAIT_S: Final = 0.001
MAX_WAIT_S: Final = 3600.0
"""Limits for the timer. The wall clock differs from the loop's clock and may be set, so it is checked again after at
most an hour, but not continuously."""


class LogTime:
    """Proposes an empty command on the leader when the next deadline of the state machine has passed.

    There is at most one such command at a time. The command only frees memory: reads do not depend on it (see
    `Applier.answer`)."""

    def __init__(
        self,
        machine: Sessions,
        clock: LogClock,
        loop: Scheduler,
        request: Callable[[ClientRequest, OnAnswer], None],
    ) -> None:
        self._machine = machine
        self._clock = clock
        self._loop = loop
        self._request = request
        self._timer: ScheduledCall | None = None
        self._deadline_ms: int | None = None
        """The deadline for which the timer is set."""
        self._in_flight = False
        self.is_held = False
        """Whether proposing is paused, as during CLIENT PAUSE. Call `watch` after a change."""
        self.is_outdated = False
        """Whether `watch` must be called even if no entry was applied."""
        self._proposed_at = -inf

    def watch(self, *, is_leader: bool) -> None:
        """Set the timer to the next deadline, or cancel it if this server is not the leader.

        Must be called after each turn that applied entries or changed the leader, and if `is_outdated`."""
        self.is_outdated = False
        may_propose = is_leader and not self._in_flight and not self.is_held
        deadline_ms = self._machine.next_deadline_ms() if may_propose else None
        if deadline_ms is not None and deadline_ms <= self._machine.time_ms:
            deadline_ms = None  # Log time has already passed it, so an entry would have no effect.
        if deadline_ms != self._deadline_ms:
            self.cancel()
            self._deadline_ms = deadline_ms
            self._wait()

    def cancel(self) -> None:
        """Cancel the timer."""
        self._deadline_ms = None
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def _wait(self) -> None:
        if self._deadline_ms is not None:
            left_s = (self._deadline_ms - self._clock.now_ms()) / 1000
            at = self._loop.time() + min(max(left_s, MIN_WAIT_S), MAX_WAIT_S)
            pause_s = SHORT_PAUSE_S if self._deadline_ms == self._machine.time_ms + 1 else PAUSE_S
            self._timer = self._loop.call_at(max(at, self._proposed_at + pause_s), self._on_timer)

    def _on_timer(self) -> None:
        self._timer = None
        if self._deadline_ms is None or self._clock.now_ms() < self._deadline_ms:
            self._wait()
            return
        self._deadline_ms = None
        self._in_flight = True
        self._proposed_at = self._loop.time()
        self._request(ClientRequest(b""), self._on_answer)

    def _on_answer(self, answer: Answer) -> None:
        """The command has been committed or has failed. In both cases, the next turn checks for another deadline."""
        self._in_flight = False
        self.is_outdated = True
