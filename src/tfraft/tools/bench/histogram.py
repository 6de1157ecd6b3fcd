"""A histogram of durations with buckets that grow with the value: percentiles are exact to 1 %, with little memory.

A bucket contains the values with the same first eight binary digits. Up to 255 µs, each value has its own bucket. Above
that, a bucket is at most 1/128 as wide as its lowest value. Durations up to a day need 3,700 buckets, and only those in
use are stored.
"""

from collections import defaultdict
from typing import Final

_DIGITS: Final = 8
_HALF: Final = 1 << (_DIGITS - 1)
"""The number of buckets from one power of two to the next."""


def bucket_of(us: int) -> int:
    """The number of the bucket for a value; it increases with the value."""
    shift = us.bit_length() - _DIGITS
    return us if shift <= 0 else shift * _HALF + (us >> shift)


def lowest_of(bucket: int) -> int:
    """The smallest value of a bucket."""
    shift = max(bucket // _HALF - 1, 0)
    return (bucket - shift * _HALF) << shift


class LatencyHistogram:
    """Counts durations in microseconds."""

    __slots__ = ("_counts", "longest_us", "total_us")

    def __init__(self) -> None:
        self._counts: defaultdict[int, int] = defaultdict(int)
        self.longest_us = 0
        self.total_us = 0

    def record(self, us: int) -> None:
        """Count a value, which must not be negative."""
        self._counts[bucket_of(us)] += 1
        self.total_us += us
        if us > self.longest_us:
            self.longest_us = us

    def add(self, other: LatencyHistogram) -> None:
        """Add all values of `other`."""
        for bucket, count in other._counts.items():
            self._counts[bucket] += count
        self.total_us += other.total_us
        self.longest_us = max(self.longest_us, other.longest_us)

    @property
    def count(self) -> int:
        """The number of values."""
        return sum(self._counts.values())

    @property
    def mean_us(self) -> float | None:
        """The mean; None without values."""
        return self.total_us / self.count if self._counts else None

    def percentile(self, thousandths: int) -> int | None:
        """The value that `thousandths` / 1000 of all values do not exceed; None without values.

        The result is at most 1/128 too high."""
        rank = max(1, (self.count * thousandths + 999) // 1000)  # Rounded up.
        counted = 0
        for bucket in sorted(self._counts):
            counted += self._counts[bucket]
            if counted >= rank:
                return min(lowest_of(bucket + 1) - 1, self.longest_us)
        return None

    def counts_between(self, bounds: list[int]) -> list[int]:
        """The number of values between each two neighbouring bounds.

        All values in a bucket count as the lowest value of that bucket."""
        counts = [0] * (len(bounds) - 1)
        for bucket, count in self._counts.items():
            lowest_us = lowest_of(bucket)
            for position in range(len(counts)):
                if bounds[position] <= lowest_us < bounds[position + 1]:
                    counts[position] += count
        return counts

    @property
    def shortest_us(self) -> int:
        """The smallest value of the first bucket in use; 0 without values."""
        return lowest_of(min(self._counts, default=0))


def bounds_around(shortest_us: int, longest_us: int) -> list[int]:
    """Bounds in steps of 1, 2, 5, 10 … µs that enclose all values from `shortest_us` to `longest_us`."""
    steps = [0]
    power = 1
    while steps[-1] <= longest_us:
        steps.extend((power, 2 * power, 5 * power))
        power *= 10
    first = max(position for position, bound in enumerate(steps) if bound <= shortest_us)
    last = min(position for position, bound in enumerate(steps) if bound > longest_us)
    return steps[first : last + 1]
