"""The rate limit for routine steps of a trace: the frequent ones, such as heartbeats, saves and commits.

It counts the steps that it omits.
"""

from math import inf
from typing import Final

LIVE_STEPS_PER_S: Final = 100
"""Limit per node. It is more than a person can follow, and low enough to have hardly any effect on a busy node."""
_BUSY_FACTOR: Final = 4
"""If more than this many steps are dropped per reported one, the limit is reduced by this factor."""


class StepRateLimit:
    """Allows `per_s` steps per second, in bursts of up to a fifth of that number. A burst is enough to show how a
    command is processed.

    On a busy node the limit is lower, because observing it must not slow it down."""

    def __init__(self, per_s: float = inf) -> None:
        self._per_s = per_s
        self._capacity = per_s / 5
        self._available = self._capacity
        self._refilled_at = -inf
        self._dropped = 0

    def allows(self, now: float, *, is_heartbeat: bool = False) -> bool:
        """Use up the allowance for one step. Returns False, and counts the step as dropped, if there is none left.

        Omitted heartbeats (`is_heartbeat`) are not counted. Heartbeats leave half of the capacity to other steps."""
        required = 1 + self._capacity / 2 if is_heartbeat else 1
        if self._available < required:
            per_s = self._per_s if self._dropped < _BUSY_FACTOR else self._per_s / _BUSY_FACTOR
            passed_s = max(now - self._refilled_at, 0.0)  # The clock may have been set back.
            self._available = min(self._capacity, self._available + passed_s * per_s)
            self._refilled_at = now
            if self._available < required:
                if not is_heartbeat:
                    self._dropped += 1
                return False
        self._available -= 1
        return True

    def take_dropped(self) -> int:
        """The number of steps dropped since the last call."""
        dropped = self._dropped
        self._dropped = 0
        return dropped
