"""Counts the answers and errors of a load, by intervals of time."""

import math
from collections import Counter
from typing import Final

from tfraft.tools.bench.histogram import LatencyHistogram

_WIDTHS_S: Final = (0.1, 0.2, 0.5, 1.0, 2.0, 5.0, 10.0, 30.0, 60.0, 300.0, 900.0)
"""The possible lengths of an interval."""
_MAX_INTERVALS: Final = 120
_MAX_ERROR_NAMES: Final = 50


class IntervalCounts:
    """The results within one interval."""

    __slots__ = ("errors", "reads", "writes")

    def __init__(self) -> None:
        self.reads = LatencyHistogram()
        self.writes = LatencyHistogram()
        self.errors = 0

    def add(self, other: IntervalCounts) -> None:
        """Add the results of `other`."""
        self.reads.add(other.reads)
        self.writes.add(other.writes)
        self.errors += other.errors


class LoadCounts:
    """Counts results in intervals of `width_s`. The first begins at `start`, and also gets any earlier results."""

    __slots__ = ("_intervals", "began_s", "errors", "last_s", "lost_connections", "missing", "successes", "width_s")

    def __init__(self, width_s: float) -> None:
        self.began_s = math.inf
        self.last_s = -math.inf
        """The time of the latest result."""
        self.width_s = width_s
        self.errors: Counter[str] = Counter()
        self.lost_connections = 0
        """The number of connections lost during the load."""
        self.missing = 0
        """The number of reads that found no value."""
        self._intervals: list[IntervalCounts] = []
        self.successes = 0
        """The number of requests without errors. Their response times are in the histograms of `at`."""

    def start(self, now_s: float) -> None:
        """Start the first interval."""
        self.began_s = now_s

    def at(self, now_s: float) -> IntervalCounts:
        """The interval for a result at this time. Also records the time in `last_s`."""
        self.last_s = now_s
        number = self._interval_number(now_s)
        while len(self._intervals) <= number:
            self._intervals.append(IntervalCounts())
        return self._intervals[number]

    def fail(self, error: str, now_s: float, count: int = 1) -> None:
        """Count failed requests by error. After fifty different errors, new ones are counted together."""
        if count:
            known = error in self.errors or len(self.errors) < _MAX_ERROR_NAMES
            self.errors[error if known else "OTHER"] += count
            self.at(now_s).errors += count

    @property
    def requests(self) -> int:
        """The number of completed requests."""
        return self.successes + self.errors.total()

    def until(self, end_s: float) -> list[IntervalCounts]:
        """The intervals up to this time, including empty ones."""
        missing = self._interval_number(end_s) + 1 - len(self._intervals)
        return self._intervals + [IntervalCounts() for _ in range(missing)]

    def reads(self) -> LatencyHistogram:
        """The response times of all reads."""
        return _merged([counts.reads for counts in self._intervals])

    def writes(self) -> LatencyHistogram:
        """The response times of all writes."""
        return _merged([counts.writes for counts in self._intervals])

    def _interval_number(self, now_s: float) -> int:
        return int((now_s - self.began_s) / self.width_s) if now_s > self.began_s else 0


def width_for(duration_s: float) -> float:
    """The width of intervals for a load of this duration: at most 120 intervals, for up to a day."""
    return next((width for width in _WIDTHS_S if duration_s <= width * _MAX_INTERVALS), _WIDTHS_S[-1])


def _merged(histograms: list[LatencyHistogram]) -> LatencyHistogram:
    together = LatencyHistogram()
    for histogram in histograms:
        together.add(histogram)
    return together
