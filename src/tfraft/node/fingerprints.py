"""Fingerprints of the state at certain log indexes, so that the states of servers can be compared.

The servers choose the same fingerprint indexes without exchanging messages. After a fingerprint, each server pauses,
and then waits for an index that is divisible by a large power of two: the more entries are applied per pause, the
larger the power. So servers that start at different times, or are slower, still have fingerprints at common indexes.

A fingerprint is a hash of the state.
"""

from collections.abc import Generator, Iterator
from typing import Final

from tfraft.core.effects import Committed
from tfraft.ports import Scheduler
from tfraft.store.sessions import Sessions

KEPT_FINGERPRINTS: Final = 8
"""Number of recent fingerprints that are kept for comparison."""
PAUSE_S: Final = 10.0
"""The minimum time between the starts of two fingerprints."""
PAUSE_TIMES: Final = 100
"""The pause is this many times as long as the last fingerprint took, so fingerprints take at most 1 % of the time."""


class Fingerprints:
    """The fingerprints of one server, by index. The indexes are multiples of `every`, a power of two."""

    def __init__(self, sessions: Sessions, loop: Scheduler, every: int) -> None:
        self._sessions = sessions
        self._loop = loop
        self._every = every
        self._is_computing = False
        self._last_index = 0
        self._began_at = float("-inf")
        self._pause_s = PAUSE_S
        self.by_index: dict[int, str] = {}
        self.next_index = 0
        """The next possible fingerprint index. The entries of most turns end before it, and need not be split into
        runs."""

    def runs(self, committed: Committed) -> Iterator[Committed]:
        """Split the entries into runs that end at possible fingerprint indexes.

        The caller must apply each run before it requests the next."""
        while True:
            before_index = -committed.first_index % self._every  # The number of entries before the next multiple.
            index = committed.first_index + before_index
            if before_index >= len(committed.entries):
                break
            yield committed.first(before_index + 1)
            committed = committed.skip(before_index + 1)
            if self._is_due(index):
                self._begin(index)
        self.next_index = index
        if committed.entries:
            yield committed

    def _is_due(self, index: int) -> bool:
        """Whether the pause is over, and `index` is divisible by the power of two required at the current rate."""
        waited_s = self._loop.time() - self._began_at
        if self._is_computing or waited_s < self._pause_s:
            return False
        entries_per_pause = int((index - self._last_index) * self._pause_s / waited_s)
        power_of_two = 1 << entries_per_pause.bit_length()
        return index % power_of_two == 0

    def _begin(self, index: int) -> None:
        self._is_computing = True
        self._last_index = index
        self._began_at = self._loop.time()
        self._next_step(index, self._sessions.fingerprint())

    def _next_step(self, index: int, steps: Generator[None, None, str | None]) -> None:
        """Run one step, and schedule the next, so that turns can run in between."""
        try:
            next(steps)
        except StopIteration as end:
            self._is_computing = False
            self._pause_s = max(PAUSE_S, PAUSE_TIMES * (self._loop.time() - self._began_at))
            if end.value is not None:
                latest = [*self.by_index.items(), (index, end.value)]
                self.by_index = dict(latest[-KEPT_FINGERPRINTS:])
            return
        self._loop.call_soon(self._next_step, index, steps)
