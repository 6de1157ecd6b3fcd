"""Checks that no two clients have a valid lease on a lock at once, unless the leader's clock has run ahead."""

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

    def elected(self, leader: SimulatedHost) -> None:
        """Record an election."""
        if self._leader is not None and leader.time_of_day() > self._leader.time_of_day():
            self._jumped_at = self._time()
        self._leader = leader

    def check_acquired(self, holder: str, lease: AsyncLease, ttl_s: float) -> None:
        """Raise Violation if another client still has a valid lease on the lock that `holder` has just acquired."""
        other, earlier = self._latest.get(lease.contender.key, ("", None))
        if earlier is not None and not earlier.lost() and not self.has_clock_gained_since(self._time() - ttl_s):
            facts = f"{holder} has got the lock, while the lease of {other} lasts another {earlier.remaining_s:.3f} s"
            raise Violation(ONE_HOLDER, facts)
        self._latest[lease.contender.key] = holder, lease

    def has_clock_gained_since(self, since: float) -> bool:
        """Whether log time (the leader's clock, as recorded in entries) may have run faster than a holder assumes."""
        is_fast = self._plan.clock_rates[1] * TRUSTED_FOR > 1
        was_set = any(host.has_stepped_clock for host in self._hosts.values())
        return is_fast or was_set or self._jumped_at > since
