"""Checks how long clients wait during drills (see `drills.py`), when it is known which servers are healthy.

* A healthy majority elects a leader within `ELECTION_TIMEOUTS`.
* While there is one, every request at a healthy server gets its real answer within `PROMPT_S`. That includes requests
  from before the election, and clients that wait for something that has happened.
* An unhealthy server ends such a wait within `END_WAIT_WITHIN_S`, with or without an error, unless it is paused.
* It is never silent for that long after any other request, since redis-py would then send it again.
"""

from dataclasses import dataclass
from math import inf
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.testing.simulator.loops.virtual_loop import VirtualLoop
from tfraft.testing.simulator.simulated_host import SimulatedHost
from tfraft.testing.simulator.violation import Violation

PROMPT_S: Final = 0.5
END_WAIT_WITHIN_S: Final = 5.0
ELECTION_TIMEOUTS: Final = 12
SLOW_ELECTION_TIMEOUTS: Final = 3.2
"""Requests wait for a leader for four election timeouts. If an election takes nearly as long, they may fail."""
DISCONNECTS_FOR_S: Final = 1.1
"""After such a slow election, servers may disconnect clients until the next check of their connections."""
CHECK_EVERY_S: Final = 0.1


@dataclass(slots=True, eq=False)
class Awaited:
    """An open request at `host`, or at any server if `host` is None.

    From `begins_at` on, it may block for `wait_s` by design. `what` describes it in messages."""

    what: object
    host: SimulatedHost | None
    life: int
    sent_at: float
    begins_at: float
    wait_s: float
    is_released: bool = False
    replied_at: float = -inf
    """When the latest reply to a part of this pipeline has arrived."""

    def release(self, now: float) -> None:
        """Record that the event for which the request blocks has happened."""
        self.begins_at = now
        self.wait_s = 0.0
        self.is_released = True


class ServiceChecker:
    """Tracks the open requests, and which servers should answer them. Nothing is checked before `begin`."""

    def __init__(self, loop: VirtualLoop, election_timeout_s: float) -> None:
        self._loop = loop
        self._timeout_s = election_timeout_s
        self.is_on = False
        self._open: dict[Awaited, None] = {}
        """The open requests. Unlike a set, a dict has the same order in every run."""
        self._unhealthy_until: dict[ServerId, float] = {}
        self._serves_from = inf
        """The time from which there is a healthy leader that is not busy; infinity while there is no leader."""
        self._lost_leader_at = 0.0
        self._excused_until = -inf

    def begin(self) -> None:
        """Start the checks."""
        self.is_on = True
        self._check()

    def stop(self) -> None:
        """End the checks."""
        self.is_on = False

    # --- The state of the cluster ---

    @property
    def has_service(self) -> bool:
        """Whether there is a healthy leader that is not busy."""
        return self._serves_from <= self._loop.now

    def trouble(self, host: SimulatedHost, until: float, *, leads: bool) -> None:
        """Record that a server need not answer for now. If it `leads`, the others must elect another leader."""
        self._unhealthy_until[host.server_id] = until
        if leads:
            self._serves_from = inf
            self._lost_leader_at = self._loop.now

    def busy(self, until: float) -> None:
        """Record that the leader executes a long command. That delays all requests, but none may fail."""
        self._serves_from = until

    def elected(self) -> None:
        """Record an election."""
        if self._is_election_slow():
            self._excused_until = self._loop.now + DISCONNECTS_FOR_S
        self._serves_from = self._loop.now

    def outvoted(self) -> None:
        """Record that a candidate of the same election has deposed the winner before its first commit.

        The election continues, and keeps its deadline."""
        self._serves_from = inf

    def _is_election_slow(self) -> bool:
        return (
            self._serves_from == inf
            and self._loop.now > self._lost_leader_at + SLOW_ELECTION_TIMEOUTS * self._timeout_s
        )

    # --- Requests ---

    def sent(self, what: object, host: SimulatedHost | None, wait_s: float = 0.0) -> Awaited:
        """Record a request that may block for `wait_s` by design, such as BLPOP."""
        now = self._loop.now
        awaited = Awaited(what, host, life=host.life if host else 0, sent_at=now, begins_at=now, wait_s=wait_s)
        if self.is_on:
            self._open[awaited] = None
        return awaited

    def ended(self, awaited: Awaited, error: object = None) -> None:
        """Record the end of a request. Raises Violation if there is no reason for its `error`."""
        was_open = awaited in self._open
        self._open.pop(awaited, None)
        if error is None or not was_open or not self.is_on:
            return
        is_excused = self._is_election_slow() or awaited.sent_at < self._excused_until
        if not is_excused and self._is_healthy(awaited):
            raise Violation("a healthy server gives no error", f"{self._describe(awaited)} ends with {error!r}")

    def _is_healthy(self, awaited: Awaited) -> bool:
        return awaited.host is None or self._unhealthy_until.get(awaited.host.server_id, -inf) < awaited.sent_at

    def _describe(self, awaited: Awaited) -> str:
        server = "" if awaited.host is None else f" to {awaited.host.server_id}"
        return f"{awaited.what}, sent{server} at {awaited.sent_at:.3f} s,"

    def _check(self) -> None:
        if not self.is_on:
            return
        now = self._loop.now
        self._loop.call_later(CHECK_EVERY_S, self._check)
        if self._serves_from == inf and now > self._lost_leader_at + ELECTION_TIMEOUTS * self._timeout_s:
            raise Violation("a healthy majority elects a leader", f"there is none since {self._lost_leader_at:.3f} s")
        for awaited in list(self._open):
            host = awaited.host
            since = max(awaited.begins_at, self._serves_from) + awaited.wait_s
            if host is not None and host.has_ended(awaited.life):
                del self._open[awaited]
            elif self._is_healthy(awaited) and now > since + PROMPT_S:
                facts = f"{self._describe(awaited)} could have had its answer since {since:.3f} s"
                raise Violation("a healthy server answers promptly", facts)
            elif awaited.is_released and host is not None and not host.paused:
                deadline = max(since, host.awake_since) + END_WAIT_WITHIN_S
                if now > deadline:
                    facts = f"{self._describe(awaited)} waits for what has happened at {awaited.begins_at:.3f} s"
                    raise Violation("a server that does not keep up lets go", facts)
            elif self._is_overdue_for_redis_py(awaited):
                facts = f"{self._describe(awaited)} has no reply after {END_WAIT_WITHIN_S:g} s"
                raise Violation("a server answers before redis-py gives up", facts)

    def _is_overdue_for_redis_py(self, awaited: Awaited) -> bool:
        host = awaited.host
        if awaited.wait_s or host is None or host.paused or self._is_healthy(awaited):
            return False
        return self._loop.now > max(awaited.sent_at, awaited.replied_at, host.awake_since) + END_WAIT_WITHIN_S
