"""The clients of an overload: those that make slow calls (see `loops/processor.py`), and a bystander with a lock."""

import asyncio
from contextlib import suppress
from functools import partial
from typing import Final

from tfraft.core.state import Role
from tfraft.errors import Refused, TfRaftError, Unavailable
from tfraft.store import replies
from tfraft.testing.judge.history import Words
from tfraft.testing.simulator.checks.overload_checker import IN_TIME
from tfraft.testing.simulator.clients.lock_clients import LeaseHolder
from tfraft.testing.simulator.clients.python_clients import TIMEOUT_S
from tfraft.testing.simulator.clients.redis_clients import EXPECTED_ERRORS, RedisClient
from tfraft.testing.simulator.clients.redis_server import SimulatedTransport
from tfraft.testing.simulator.clients.request_sender import NETWORK_DELAY_S
from tfraft.testing.simulator.loops.processor import (
    SLOW_KEY,
    filling_command,
    large_command,
    slow_call,
    slow_command,
    slow_value,
)
from tfraft.testing.simulator.plan import OVERLOAD_FROM_S, OVERLOAD_UNTIL_S, Overload, Plan, SlowWork
from tfraft.testing.simulator.random_streams import pick
from tfraft.testing.simulator.simulated_host import SimulatedHost
from tfraft.testing.simulator.violation import Violation

TTLS_S: Final = (3.0, 10.0)
"""Lifetimes of a lease: the minimum that the manual advises, and the default."""
TTL_PER_WAIT: Final = 4
"""The manual also advises this many times the wait of a renewal."""
HALF_CLOSES_AFTER_S: Final = 1.0
THINK_TIME_S: Final = 0.5
APPLIED_BYTES_PER_S: Final = 1.5e6
"""The speed of a bulk load: that of ZADD on a slow machine."""
WRITTEN_KEYS: Final = {
    SlowWork.CODE: b"last slow call",
    SlowWork.WRITE: b"intersection",
    SlowWork.BYTES: SLOW_KEY,
    SlowWork.BULK: SLOW_KEY,
}
"""A key that the slow calls of each kind write."""
READ_GAP_S: Final = 0.15
"""Reads that arrive one by one wait at a follower, while the earlier ones are at the leader."""
_WATCH: Final = (b"WATCH", b"any key")


def _overload_of(plan: Plan) -> Overload:
    assert plan.overload is not None, "only a plan with an overload has these clients"
    return plan.overload


def _slow_call_of(plan: Plan, name: bytes) -> tuple[bytes, Words]:
    """The unique value and the command of a slow call with this unique name."""
    load = _overload_of(plan)
    if load.work is SlowWork.BYTES:
        assert plan.bytes_per_s is not None, "only a link with a bandwidth takes time"
        return name, large_command(name, int(load.call_s * plan.bytes_per_s))
    value = slow_value(name, load.call_s)
    if load.work is SlowWork.CODE:
        return value, slow_call(value, is_script=load.has_scripts)
    if load.work is SlowWork.BULK:
        return value, large_command(value, int(load.call_s * APPLIED_BYTES_PER_S))
    return value, slow_command(value, writes=load.work is SlowWork.WRITE)


class Bystander(LeaseHolder):
    """Holds a lock of its own, and makes quick writes.

    At first, it stores the data for slow commands, and makes one such call that takes no time."""

    async def main(self) -> None:
        self._start(self._hold_lock())
        load = _overload_of(self._world.plan)
        if load.work in (SlowWork.WRITE, SlowWork.READ):
            filling = filling_command(load.guess_factor * load.call_s)
            await self._settle("SADD", self._client.execute(*filling), TIMEOUT_S)
            cheap = slow_command(self._unique_value(), writes=load.work is SlowWork.WRITE)
            await self._settle("a cheap call", self._client.execute(*cheap), TIMEOUT_S)
        while await self._continues_after(THINK_TIME_S):
            await self._set_own_key()

    async def _hold_lock(self) -> None:
        ttl_s = max(pick(self._draw, TTLS_S), TTL_PER_WAIT * self._world.plan.link_turn_s)
        while not self._is_stopped:
            with suppress(Refused, Unavailable):
                async with self._client.lock(f"lock of {self._name}", ttl_s, wait_s=TIMEOUT_S) as lease:
                    while not (lease.lost() or self._is_stopped):
                        await self._keep(lease, ttl_s, THINK_TIME_S)
            await asyncio.sleep(THINK_TIME_S)


class SlowCaller(Bystander):
    """Makes slow calls in many tasks. It also holds a lock, whose renewals must overtake these calls."""

    async def main(self) -> None:
        self._start(self._hold_lock())
        await asyncio.sleep(OVERLOAD_FROM_S)
        load = _overload_of(self._world.plan)
        for _ in range(load.tasks):
            self._start(self._make_calls(load))

    async def _make_calls(self, load: Overload) -> None:
        while not self._is_stopped and self._world.loop.now < OVERLOAD_UNTIL_S:
            value, words = _slow_call_of(self._world.plan, self._unique_value())
            self._world.writes.record_sent([value])
            call = self._client.execute(*words)
            result = await self._attempt(value, call, TIMEOUT_S)
            if load.work is not SlowWork.READ:
                self._record_write(value, result)
            self._world.overload.check_ended(value, result)
            if not load.repeats:
                return
            if isinstance(result, TfRaftError):
                await asyncio.sleep(2 * THINK_TIME_S)


class NextConnection(RedisClient):
    """The second connection of a program that abandons its pipeline. It overwrites the key of that pipeline."""

    def open(self) -> None:
        """Connect now, since a server that runs a slow call accepts no simulated connection."""
        self.stop()
        self._connect()

    def overwrite(self, earlier: list[bytes], load: Overload) -> None:
        """Send a write after which none with the `earlier` values may run."""
        if self._protocol is not None and self._step is None:
            value = self._value()
            self._world.writes.record_sent([*earlier, value])
            self._send(
                [(b"SET", WRITTEN_KEYS[load.work], value)], lambda _: None, wait_s=2 * len(earlier) * load.call_s
            )


class SlowPipeline(RedisClient):
    """A Redis client that sends one long pipeline of slow calls. Without faults, all must run, unless it leaves."""

    _successor: NextConnection | None = None

    def _act(self) -> None:
        if self._loop.now < OVERLOAD_FROM_S:
            self._loop.call_at(OVERLOAD_FROM_S, self._next)
        elif self._protocol is None:
            self._connect()
            self._connect_successor(_overload_of(self._plan))
        else:
            self.stop()
            self._send_calls(_overload_of(self._plan))

    def _connect_successor(self, load: Overload) -> None:
        """Reads and methods name no keys. After a fault, the two connections might not be at the same server."""
        host = self._host
        names_key = load.has_scripts if load.work is SlowWork.CODE else load.work in WRITTEN_KEYS
        if host is not None and names_key and self._plan.has_only_overload:
            self._successor = NextConnection(self._world, "successor", lambda: [host])
            self._successor.open()

    def _send_calls(self, load: Overload) -> None:
        calls = dict(_slow_call_of(self._plan, self._value(position)) for position in range(load.pipeline_length))
        values = list(calls)
        self._world.writes.record_sent(values)
        requests = list(calls.values())
        if self._plan.has_rare_cases and load.work is SlowWork.READ:
            self.gap_s = READ_GAP_S
        elif self._plan.has_rare_cases and self._draw() < 0.5:
            requests.insert(-1, _WATCH)  # The last call waits in the connection until this is answered.

        def on_replies(received: list[bytes]) -> None:
            to_calls = [reply for words, reply in zip(requests, received, strict=True) if words is not _WATCH]
            answered = zip(values, to_calls, strict=True)
            executed = [value for value, reply in answered if self._has_run(value, reply)]
            if load.work is not SlowWork.READ:
                self._world.writes.check_acknowledged(executed)

        self._send(requests, on_replies, wait_s=len(values) * load.call_s)
        if load.leaves_after_s is not None:
            self._loop.call_at(self._last_sent_at + load.leaves_after_s, self._leave, values)
        elif len(values) % 2:  # Half of the others close their sending side, which must not cost them any call.
            closes_at = self._last_sent_at + HALF_CLOSES_AFTER_S
            self._loop.call_at(closes_at, self._at_server, self._connection, partial(self._end_input, values))

    def _end_input(self, values: list[bytes], transport: SimulatedTransport) -> None:
        if transport.receive_eof():
            self._overwrite(values)

    def _overwrite(self, values: list[bytes]) -> None:
        if self._successor is not None:
            self._successor.overwrite(values, _overload_of(self._plan))

    def _leave(self, values: list[bytes]) -> None:
        if self._step is None:
            return
        self._give_up(self._step)
        self._overwrite(values)
        host = self._host
        is_at_leader = host is not None and host.running and host.raft.role is Role.LEADER
        # Reads that a follower has forwarded run to their end (docs/reference/redis.md).
        if is_at_leader or _overload_of(self._plan).work is not SlowWork.READ:
            self._world.overload.record_left(values)
        if host is not None and is_at_leader and _overload_of(self._plan).work is SlowWork.BULK:
            self._expect_no_further_entry(host, values)

    def _expect_no_further_entry(self, leader: SimulatedHost, values: list[bytes]) -> None:
        """A leader that is applying a call must then drop all that are not in its log, as the successor waits."""
        if self._successor is None or leader.processor.busy_until <= self._loop.now + max(NETWORK_DELAY_S):
            return
        raft = leader.raft
        tail = b"".join(raft.log.read(raft.last_applied + 1, raft.log.last_index).data)
        self._world.overload.record_dropped(
            [value for value in values if value not in tail and not self._world.writes.is_executed(value)]
        )

    def _has_run(self, value: bytes, received: bytes) -> bool:
        reply = replies.parse(received)
        if not isinstance(reply, replies.ErrorReply):
            return True
        if self._world.overload.is_strict or reply.code not in EXPECTED_ERRORS:
            raise Violation(IN_TIME, f"{value!r} in a pipeline was told {received!r}")
        if reply.code != "UNKNOWN":
            self._world.writes.record_refused(value)
        return False
