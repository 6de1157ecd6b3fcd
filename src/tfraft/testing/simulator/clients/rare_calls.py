"""A Python client with the calls that the others never make. It is closed in the middle of its last write."""

import asyncio
from contextlib import suppress
from typing import Final

from tfraft.core.requests import Consistency
from tfraft.errors import ClientClosed, TfRaftError
from tfraft.store import codec, replies
from tfraft.store.scripting.runtime import has_lua
from tfraft.testing.simulator.clients.python_clients import TIMEOUT_S, PythonClient
from tfraft.testing.simulator.random_streams import exponential, pick
from tfraft.testing.simulator.violation import Violation

THINK_TIME_S: Final = 1.0
HASTY_S: Final = 0.0001
"""A timeout that is shorter than any round trip."""
CLOSES_AFTER_S: Final = 0.005
_GET: Final = [b"GET", b"never written"]


class RareCalls(PythonClient):
    """Makes one call at a time."""

    async def main(self) -> None:
        calls = [self._read_after_a_hasty_call]
        if not self._world.plan.has_drills:  # A read at any server may meet the one that has failed.
            calls += [self._read_anywhere, self._set_own_key]
        if has_lua():
            calls.append(self._run_reading_script)
        while await self._continues_after(THINK_TIME_S):
            await pick(self._draw, calls)()
        await self._close_during_a_write()

    async def _read_after_a_hasty_call(self) -> None:
        """A call with too little time must not delay the next one."""
        with suppress(TfRaftError):
            await self._cluster.execute(_GET, HASTY_S)
        _check_missing(await self._settle("GET", self._cluster.execute(_GET), TIMEOUT_S))

    async def _read_anywhere(self) -> None:
        consistency = pick(self._draw, (Consistency.FOLLOWER, Consistency.STALE))
        call = self._cluster.query_all([codec.encode(_GET)] * 2, TIMEOUT_S, consistency, max_staleness_s=5.0)
        for result in await self._settle("reads at any server", call, TIMEOUT_S):
            _check_missing(result)

    async def _run_reading_script(self) -> None:
        call = self._cluster.execute([b"EVAL", b"return redis.call('GET', KEYS[1])", b"1", _GET[1]])
        _check_missing(await self._settle("a script that reads", call, TIMEOUT_S, wait_s=THINK_TIME_S))

    async def _close_during_a_write(self) -> None:
        value = self._unique_value()
        self._world.writes.record_sent([value])
        async with self._cluster:
            write = self._start(self._attempt("the last SET", self._client.set(self._name, value)))
            await asyncio.sleep(exponential(self._draw, CLOSES_AFTER_S))
        self._record_write(value, await write)
        with suppress(ClientClosed):
            await self._cluster.execute(_GET)
            raise Violation("a closed client sends nothing", f"{self._name} has got a reply")


def _check_missing(result: bytes | TfRaftError) -> None:
    is_error = isinstance(result, TfRaftError) or result.startswith(b"-BUSY ")
    if not is_error and result != replies.NIL:
        raise Violation("a command gets the reply of Redis", f"a missing key has the value {result!r}")
