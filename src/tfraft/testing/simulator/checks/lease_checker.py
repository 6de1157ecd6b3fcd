"""Checks that no two clients have a valid lease on a lock at once.

There is one exception: the leader's clock has run so far ahead that the whole time to live has passed in log time (that
clock, as recorded in entries), although the holder's own clock allows it to trust its lease.
"""

from bisect import bisect_left
from collections.abc import Callable, Mapping
from math import inf
from typing import Final

from tfraft.client.locking.contender import TRUSTED_FOR
from tfraft.client.locking.leases import AsyncLease
from tfraft.core.configuration import ServerId
from tfraft.testing.simulator.plan import Plan
from tfraft.testing.simulator.simulated_host import SimulatedHost
from tfraft.testing.simulator.violation import Violation

ONE_HOLDER: Final = "a lock has one holder at a time"


class LeaseChecker:
    """Records the latest lease of each lock. An ended lease never becomes valid again, so only new leases are
    checked."""

    def __init__(self, plan: Plan, hosts: Mapping[ServerId, SimulatedHost], time: Callable[[], float]) -> None:
        self._plan = plan
        self._hosts = hosts
        self._time = time
        self._latest: dict[bytes, tuple[str, AsyncLease]] = {}
        self._leader: SimulatedHost | None = None
        self._jumped_at = -inf
        """When a leader was last elected whose clock was ahead of its predecessor's."""
        self._log_times: list[tuple[float, int]] = [(-inf, 0)]
        """Each log time in milliseconds, after the true time at which it was reached."""

    def record_log_time(self, time_ms: int) -> None:
        """Record that log time has advanced."""
        self._log_times.append((self._time(), time_ms))

    def elected(self, leader: SimulatedHost) -> None:
        """Record an election."""
        if self._leader is not None and leader.time_of_day() > self._leader.time_of_day():
            self._jumped_at = self._time()
        self._leader = leader

    def check_acquired(self, holder: str, lease: AsyncLease, ttl_s: float) -> None:
        """Raise Violation if another client still has a valid lease on the lock that `holder` has just acquired."""
        other, earlier = self._latest.get(lease.contender.key, ("", None))
        if earlier is not None and not earlier.lost() and not self._has_expired_early(earlier, ttl_s):
            facts = f"{holder} has got the lock, while the lease of {other} lasts another {earlier.remaining_s:.3f} s"
            raise Violation(ONE_HOLDER, facts)
        self._latest[lease.contender.key] = holder, lease

    def _has_expired_early(self, lease: AsyncLease, ttl_s: float) -> bool:
        """Whether a clock that has run ahead explains the end of a lease that its holder still trusts."""
        age_s = lease.contender.age_s
        if age_s >= ttl_s or not self.has_clock_gained_since(self._time() - ttl_s):
            return False
        position = bisect_left(self._log_times, (self._time() - age_s, 0))
        _, renewed_ms = self._log_times[position - 1]
        _, now_ms = self._log_times[-1]
        return now_ms - renewed_ms >= 1000 * ttl_s

    def has_clock_gained_since(self, since: float) -> bool:
        """Whether log time may have run faster than a holder assumes."""
        is_fast = self._plan.clock_rates[1] * TRUSTED_FOR > 1
        was_set = any(host.has_stepped_clock for host in self._hosts.values())
        return is_fast or was_set or self._jumped_at > since
