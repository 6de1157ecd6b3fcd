"""Python clients that compete for a lock, and check that the fenced writes of two holders never interleave.

A holder may be cut off for longer than its lease lasts, so that its write arrives when another client has the lock.
Each write stores its fencing token, and returns the one before, which must not be higher.
"""

from contextlib import suppress
from typing import Final

from tfraft.client.locking.leases import AsyncLease
from tfraft.errors import LeaseLost, Refused, Unavailable
from tfraft.testing.simulator.clients.python_clients import TIMEOUT_S, PythonClient
from tfraft.testing.simulator.random_streams import between, pick
from tfraft.testing.simulator.violation import Violation

FENCING: Final = "fenced writes of two holders never interleave"
TTL_S: Final = 0.8
THINK_TIME_S: Final = 0.3
CUT_OFF_SHARE: Final = 0.15


class LockClient(PythonClient):
    """Acquires the lock again and again, and makes a few writes with each lease."""

    async def main(self) -> None:
        while await self._continues_after(THINK_TIME_S):
            with suppress(Refused, Unavailable):
                async with self._client.lock("lock", TTL_S, wait_s=pick(self._draw, (0.0, 1.0, 3.0))) as lease:
                    for _ in range(pick(self._draw, (1, 2, 3))):
                        await self._write(lease)

    async def _write(self, lease: AsyncLease) -> None:
        cut_off_s = between(self._draw, 0.0, 3 * TTL_S) if self._draw() < CUT_OFF_SHARE else 0.0
        if cut_off_s:
            self._cut_off(cut_off_s)
        token = b"%d %b" % (lease.token, self._new_token())
        self._world.writes.record_sent([token])
        transaction = self._client.transaction(lease=lease)
        transaction.getset("fenced", token)
        result = await self._settle("a fenced write", transaction.execute(), TIMEOUT_S, cut_off_s)
        self._record_write(token, result)
        if isinstance(result, LeaseLost):
            raise result
        if isinstance(result, list):
            check_fencing(result[0], token)
            self.done["fenced write"] += 1


def check_fencing(before: bytes | None, written: bytes) -> None:
    """Raise Violation if a write has followed that of a later holder. Both values are `FENCING_TOKEN HOLDER:NUMBER`."""
    (earlier, other), (token, holder) = (value.partition(b":")[0].split() for value in (before or written, written))
    if int(earlier) > int(token) or (earlier == token and other != holder):
        facts = f"{holder.decode()} wrote with token {int(token)} after {other.decode()} with {int(earlier)}"
        raise Violation(FENCING, facts)
