"""Python clients that compete for a lock.

They check that the lock has one holder at a time, that no lease is lost without a cause, and that the fenced writes of
two holders never interleave.

A holder may be cut off for longer than its lease lasts, so that its write arrives when another client has the lock.
Each write stores its fencing token and returns the previously stored token, which must not be higher.
"""

import asyncio
from contextlib import suppress
from typing import Final

from tfraft.client.locking.leases import AsyncLease
from tfraft.errors import LeaseLost, Refused, Unavailable
from tfraft.testing.simulator.checks.excuses import Setback
from tfraft.testing.simulator.clients.python_clients import TIMEOUT_S, PythonClient
from tfraft.testing.simulator.random_streams import pick, uniform
from tfraft.testing.simulator.violation import Violation

FENCING: Final = "fenced writes of two holders never interleave"
TTL_S: Final = 0.8
THINK_TIME_S: Final = 0.3
CUT_OFF_PROBABILITY: Final = 0.15
LONG_LEASE_PROBABILITY: Final = 0.25
"""The probability that a lease is kept for so long that it needs renewals."""


class LeaseHolder(PythonClient):
    """A client that checks that it loses no lease without a cause."""

    async def _keep(self, lease: AsyncLease, ttl_s: float, duration_s: float) -> None:
        """Wait for this time, or until the lease is lost. Raises Violation if that has no cause."""
        with suppress(TimeoutError):
            async with asyncio.timeout(duration_s):
                await lease.lost()
            self._check_loss(ttl_s, self._world.loop.now)

    def _check_loss(self, ttl_s: float, held_at: float) -> None:
        """Raise Violation unless something explains the loss of a lease that was still held at about this time."""
        renewed_at = held_at - ttl_s
        if renewed_at > self._cut_off_until and not self._world.leases.has_clock_gained_since(renewed_at):
            self._world.excuses.check_any(
                list(Setback), renewed_at, f"{self._name} loses its lease, as if a request had failed"
            )


class LockClient(LeaseHolder):
    """Acquires the lock again and again, and makes a few writes with each lease."""

    async def main(self) -> None:
        while await self._continues_after(THINK_TIME_S):
            with suppress(Refused, Unavailable):
                async with self._client.lock("lock", TTL_S, wait_s=pick(self._draw, (0.0, 1.0, 3.0))) as lease:
                    self._world.leases.check_acquired(self._name, lease, TTL_S)
                    if self._draw() < LONG_LEASE_PROBABILITY:
                        await self._keep(lease, TTL_S, uniform(self._draw, 0.0, 2 * TTL_S))
                    for _ in range(pick(self._draw, (1, 2, 3))):
                        await self._write(lease)

    async def _write(self, lease: AsyncLease) -> None:
        cut_off_s = uniform(self._draw, 0.0, 3 * TTL_S) if self._draw() < CUT_OFF_PROBABILITY else 0.0
        if cut_off_s:
            self._cut_off(cut_off_s)
        value = b"%d %b" % (lease.token, self._unique_value())
        self._world.writes.record_sent([value])
        transaction = self._client.transaction(lease=lease)
        sent_at = self._world.loop.now
        transaction.getset("fenced", value)
        result = await self._settle("a fenced write", transaction.execute(), TIMEOUT_S, cut_off_s)
        self._record_write(value, result)
        if isinstance(result, LeaseLost):
            self._check_loss(TTL_S, sent_at)
            raise result
        if isinstance(result, list):
            check_fencing(result[0], value)
            self.successes += 1


def check_fencing(before: bytes | None, written: bytes) -> None:
    """Raise Violation if a write has followed that of a later holder. Both values are `FENCING_TOKEN HOLDER:NUMBER`."""
    earlier_token, earlier_holder = _token_and_holder(before or written)
    token, holder = _token_and_holder(written)
    if earlier_token > token or (earlier_token == token and earlier_holder != holder):
        raise Violation(FENCING, f"{holder} wrote with token {token} after {earlier_holder} with {earlier_token}")


def _token_and_holder(value: bytes) -> tuple[int, str]:
    before_number, _, _ = value.partition(b":")
    token, holder = before_number.split()
    return int(token), holder.decode()
