"""A Python client with the programs that the others never run. One calls a class that only some servers have."""

import asyncio
from contextlib import suppress
from typing import Final

from tfraft.core.requests import Consistency
from tfraft.errors import CommandError, TfRaftError
from tfraft.store.reply_sizes import IN_TRANSACTION
from tfraft.testing.simulator.clients.python_clients import TIMEOUT_S, PythonClient
from tfraft.testing.simulator.ledger import NEW_METHOD, NEW_RESULT
from tfraft.testing.simulator.random_streams import pick
from tfraft.testing.simulator.small_limits import MAX_REPLY_BYTES
from tfraft.testing.simulator.violation import Violation

THINK_TIME_S: Final = 1.0
WATCH_S: Final = 1.0


class RarePrograms(PythonClient):
    """Runs one program at a time, each with a new key."""

    async def main(self) -> None:
        programs = [self._call_new_class, self._read_too_much, self._watch_own_write, self._read_in_a_transaction]
        while await self._continues_after(THINK_TIME_S):
            await pick(self._draw, programs)()
        await self._close_during_a_wait()

    async def _call_new_class(self) -> None:
        """A leader without the class passes its leadership on. It is an error only if no such server is a voter."""
        result = await self._settle("a method of a new class", self._client.execute(*NEW_METHOD), TIMEOUT_S)
        is_missing = str(result).startswith(("TRYAGAIN ", "NOMETHOD "))
        has_run = isinstance(result, bytes | CommandError) and not is_missing
        if has_run and result != NEW_RESULT:
            raise Violation("a method runs only where its code is", f"the new method returns {result!r}")

    async def _read_too_much(self) -> None:
        key = self._new_key()
        transaction = self._client.transaction()
        transaction.setrange(key, MAX_REPLY_BYTES // IN_TRANSACTION, "x")
        for _ in range(IN_TRANSACTION):
            transaction.get(key)
        result = await self._settle("a transaction with large replies", transaction.execute(), TIMEOUT_S)
        if await self._settle("EXISTS", self._client.exists(key), TIMEOUT_S) == 1:
            raise Violation("a transaction that would lose a reply has no effect", f"it has ended with {result!r:.200}")

    async def _watch_own_write(self) -> None:
        key = self._new_key()
        with suppress(TfRaftError, TimeoutError):
            async with self._client.watch(key=key) as watcher:
                await self._client.set(key, "new")
                async with asyncio.timeout(WATCH_S):
                    change = await anext(watcher)
                copy: dict[bytes, bytes] = {}
                change.apply_to(copy)
                if copy != {key: b"new"}:
                    raise Violation("a watch reports each change", f"{self._name} has set {key!r}, and gets {change}")

    async def _read_in_a_transaction(self) -> None:
        """After WATCH, a stale value would hide a conflict."""
        key = self._new_key()
        client = self._client.reading(Consistency.STALE, max_staleness_s=TIMEOUT_S)
        with suppress(TfRaftError):
            await client.set(key, "new")
            await client.transaction(watch=[key]).begin()
            values = [await client.get(key), *await asyncio.gather(client.get(key), client.get(key))]
            if values != [b"new"] * 3:
                raise Violation("a read after WATCH is not stale", f"{self._name} reads {values} from {key!r}")

    async def _close_during_a_wait(self) -> None:
        async with self._cluster:
            pop = self._start(self._attempt("BLPOP", self._client.blpop(self._new_key()), wait_s=TIMEOUT_S))
            await asyncio.sleep(THINK_TIME_S / 10)
        result = await pop
        if not isinstance(result, TfRaftError):
            raise Violation("closing a client ends its waits with an error", f"BLPOP returns {result!r}")

    def _new_key(self) -> bytes:
        return b"key of " + self._unique_value()
