"""Decides when requests are due: as soon as the previous ones are answered, or at a fixed rate."""

import math
from collections.abc import Callable
from typing import Protocol


class RequestSchedule(Protocol):
    """Determines when requests are due, between `start` and `stop`."""

    def start(self, now_s: float) -> None:
        """Start the load."""

    def take(self, capacity: int, now_s: float) -> list[float]:
        """The due times of the requests to send now, at most `capacity` of them, the oldest first."""

    def wait(self, wake: Callable[[], None]) -> None:
        """Call `wake` in a later `tick` when requests are due again, if that depends on time."""

    def tick(self, now_s: float) -> None:
        """Must be called about every millisecond."""

    def stop(self, now_s: float) -> None:
        """Stop the load: no more requests are due."""

    @property
    def left(self) -> int:
        """The number of requests that were due but not taken before the stop."""


class ClosedLoop:
    """A new request is due when a previous one is answered, so the load decreases when answers are slow."""

    def __init__(self) -> None:
        self._is_running = False

    def start(self, now_s: float) -> None:
        """See `RequestSchedule`."""
        self._is_running = True

    def take(self, capacity: int, now_s: float) -> list[float]:
        """See `RequestSchedule`."""
        return [now_s] * capacity if self._is_running else []

    def wait(self, wake: Callable[[], None]) -> None:
        """See `RequestSchedule`. Not needed: new requests depend only on answers."""

    def tick(self, now_s: float) -> None:
        """See `RequestSchedule`. Does nothing, since time does not matter."""

    def stop(self, now_s: float) -> None:
        """See `RequestSchedule`."""
        self._is_running = False

    @property
    def left(self) -> int:
        """See `RequestSchedule`."""
        return 0


class OpenLoop:
    """Requests are due at a fixed rate per second, even if earlier ones have not been answered.

    The response time of a request counts from its due time, so it includes delays caused by earlier slow answers."""

    def __init__(self, rate: float, duration_s: float) -> None:
        self._rate = rate
        self._duration_s = duration_s
        self._began_s = math.inf
        self._stopped_s = math.inf
        self._taken = 0
        self._waiting: dict[Callable[[], None], None] = {}

    def start(self, now_s: float) -> None:
        """See `RequestSchedule`."""
        self._began_s = now_s

    def take(self, capacity: int, now_s: float) -> list[float]:
        """See `RequestSchedule`."""
        if now_s >= self._stopped_s:
            return []
        first = self._taken
        self._taken = max(self._taken, min(self._taken + capacity, self._due(now_s)))
        return [self._began_s + number / self._rate for number in range(first, self._taken)]

    def wait(self, wake: Callable[[], None]) -> None:
        """See `RequestSchedule`."""
        self._waiting[wake] = None

    def tick(self, now_s: float) -> None:
        """See `RequestSchedule`. The connection that has waited longest is woken first."""
        waiting = self._waiting
        while waiting and now_s < self._stopped_s and self._due(now_s) > self._taken:
            wake = next(iter(waiting))
            del waiting[wake]
            wake()

    def stop(self, now_s: float) -> None:
        """See `RequestSchedule`."""
        self._stopped_s = now_s

    @property
    def left(self) -> int:
        """See `RequestSchedule`."""
        return max(self._due(self._stopped_s) - self._taken, 0) if self._stopped_s < math.inf else 0

    def _due(self, now_s: float) -> int:
        """The number of requests that were due before `now_s`. The first one is due at the start."""
        if now_s <= self._began_s:
            return 0
        elapsed_s = min(now_s - self._began_s, self._duration_s)
        return math.ceil(elapsed_s * self._rate)
