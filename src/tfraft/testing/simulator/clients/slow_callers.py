"""The clients of an overload: those that make slow calls (see `loops/processor.py`), and a bystander with a lock."""

import asyncio
from contextlib import suppress
from typing import Final

from tfraft.errors import Refused, TfRaftError, Unavailable
from tfraft.store import replies
from tfraft.testing.simulator.checks.overload_checker import IN_TIME
from tfraft.testing.simulator.clients.lock_clients import LeaseHolder
from tfraft.testing.simulator.clients.python_clients import TIMEOUT_S
from tfraft.testing.simulator.clients.redis_clients import EXPECTED_ERRORS, RedisClient
from tfraft.testing.simulator.loops.processor import slow_call, slow_token
from tfraft.testing.simulator.plan import OVERLOAD_FROM_S, OVERLOAD_UNTIL_S, Overload, Plan
from tfraft.testing.simulator.random_streams import pick
from tfraft.testing.simulator.violation import Violation

TTLS_S: Final = (3.0, 10.0)
"""Lifetimes of a lease: the minimum that the manual advises, and the default."""
THINK_TIME_S: Final = 0.5


def _overload_of(plan: Plan) -> Overload:
    assert plan.overload is not None, "only a plan with an overload has these clients"
    return plan.overload


class Bystander(LeaseHolder):
    """Holds a lock of its own, and makes quick writes."""

    async def main(self) -> None:
        self._start(self._hold_lock())
        while await self._continues_after(THINK_TIME_S):
            token = self._new_token()
            self._world.writes.record_sent([token])
            call = self._client.set(self._name, token)
            self._record_write(token, await self._settle("SET", call, TIMEOUT_S))

    async def _hold_lock(self) -> None:
        ttl_s = pick(self._draw, TTLS_S)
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
            token = slow_token(self._new_token(), load.call_s)
            self._world.writes.record_sent([token])
            call = self._client.execute(*slow_call(token, is_script=load.has_scripts))
            result = await self._attempt(token, call, TIMEOUT_S)
            self._record_write(token, result)
            self._world.overload.check_ended(token, result)
            if not load.repeats:
                return
            if isinstance(result, TfRaftError):
                await asyncio.sleep(2 * THINK_TIME_S)


class SlowPipeline(RedisClient):
    """A Redis client that sends one long pipeline of slow calls. Without faults, all must run."""

    def _next(self) -> None:
        if self._stopped:
            return
        if self._loop.now < OVERLOAD_FROM_S:
            self._loop.call_at(OVERLOAD_FROM_S, self._next)
        elif self._protocol is None:
            self._connect()
        else:
            self.stop()
            self._send_calls(_overload_of(self.plan))

    def _send_calls(self, load: Overload) -> None:
        tokens = [slow_token(self._value(position), load.call_s) for position in range(load.pipeline_length)]
        self.writes.record_sent(tokens)

        def on_replies(received: list[bytes]) -> None:
            answered = zip(tokens, received, strict=True)
            self.writes.check_acknowledged([token for token, reply in answered if self._has_run(token, reply)])

        requests = [slow_call(token, is_script=load.has_scripts) for token in tokens]
        self._send(requests, on_replies, wait_s=len(tokens) * load.call_s)

    def _has_run(self, token: bytes, received: bytes) -> bool:
        reply = replies.parse(received)
        if not isinstance(reply, replies.ErrorReply):
            return True
        if self.plan.is_peaceful or reply.code not in EXPECTED_ERRORS:
            raise Violation(IN_TIME, f"{token!r} in a pipeline was told {received!r}")
        if reply.code != "UNKNOWN":
            self.writes.record_refused(token)
        return False
