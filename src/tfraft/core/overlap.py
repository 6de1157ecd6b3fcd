"""Decides when the next round trip may start although earlier ones are unanswered.

With one round trip at a time, requests that arrive meanwhile share the next one. That is best while the processor is
the limit: the batches grow with the load. But if servers are far apart, each request waits half a round trip on average
before its own can start. So slow round trips overlap, at even intervals, which keeps their number low at any load.
"""

from dataclasses import dataclass
from math import inf
from typing import Final

# While round trips overlap, this many start in the time that one of them takes.
STARTS_PER_ROUND_TRIP: Final = 8
MAX_UNANSWERED: Final = 2 * STARTS_PER_ROUND_TRIP


@dataclass(slots=True)
class Overlap:
    """Round trips of one kind. They overlap if they take at least `min_round_trip_s`."""

    min_round_trip_s: float
    round_trip_s: float = 0.0
    """The fastest of the recent round trips. The value at most doubles with each round trip, so that a brief delay has
    no effect."""
    started_at: float = -inf
    """When the latest one started."""

    def finished(self, took_s: float) -> None:
        """Note how long a round trip has taken."""
        self.round_trip_s = min(took_s, max(2 * self.round_trip_s, self.min_round_trip_s / 4))

    @property
    def is_on(self) -> bool:
        """Whether round trips are slow enough to overlap."""
        return self.round_trip_s >= self.min_round_trip_s

    def next_at(self, unanswered: int) -> float:
        """When the next round trip may start while `unanswered` others are in progress. An answer may make it
        earlier."""
        if not unanswered:
            return -inf
        if unanswered >= MAX_UNANSWERED or not self.is_on:
            return inf
        return self.started_at + self.round_trip_s / STARTS_PER_ROUND_TRIP
