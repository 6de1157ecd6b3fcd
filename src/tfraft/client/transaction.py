"""Transactions: commands that are executed atomically, if no watched key has changed.

    async with client.transaction(watch=["a"]) as transaction:
        a = int(await client.get("a") or 0)
        transaction.set("a", a + 1)

A transaction is one entry of the log, and is executed exactly once.
"""

import asyncio
from collections.abc import Sequence
from itertools import chain
from typing import Any

from tfraft.client.command_queue import AsyncQueue, BlockingQueue, CommandQueue, set_results
from tfraft.client.conversion import Text, result_in, words_of
from tfraft.client.encoded_command import EncodedCommand, prepare_transaction, transaction, values_in
from tfraft.client.leases import BaseLease
from tfraft.client.once import Once
from tfraft.client.retry_unknown import convert_reply
from tfraft.client.routing import ClusterClient
from tfraft.client.settings import CallSettings
from tfraft.core.requests import Consistency
from tfraft.errors import CommandError, LeaseLost, WatchedKeyChanged


class Transaction(CommandQueue):
    """Commands that are executed atomically; created by `client.transaction`."""

    def __init__(
        self,
        cluster: ClusterClient,
        settings: CallSettings,
        watch: Sequence[Text],
        once: Text | None = None,
        lease: BaseLease | None = None,
    ) -> None:
        super().__init__(cluster, settings)
        self.raises_errors = True
        """Whether the first error among the results is raised."""
        self._once = once
        self._lease = lease
        self._watch = words_of(watch)
        self._watched: list[tuple[bytes, int]] = []
        self._watched_in = ""
        """The id of the cluster from which the versions were read."""

    async def begin(self) -> None:
        """Read the versions of the watched keys."""
        while self._watch:
            self._watched_in = self._cluster.cluster_id
            question = prepare_transaction([b"TF.VERSIONS", *self._watch], writes=False)
            reply = await self._cluster.query(question.encoded, self._call.left_s)
            self._watched = list(zip(self._watch, result_in(reply), strict=True))
            if self._call.consistency is Consistency.STALE:
                until = asyncio.get_running_loop().time() + self._call.max_staleness_s
                self._cluster.fresh_until = max(self._cluster.fresh_until, until)
            if self._watched_in == self._cluster.cluster_id:
                break

    async def finish(self) -> None:
        """Execute all commands, or raise `WatchedKeyChanged` or `LeaseLost`.

        A command that fails does not prevent the others from being executed. All results are then available, and the
        first error is raised."""
        fence = () if self._lease is None else self._lease.contender.fence()
        if not self._commands:
            return
        if self._watch and not self._watched:
            raise CommandError("nothing was executed: a transaction that watches keys needs a `with` block")
        results = self._results

        def read(values: list[Any] | None) -> list[Any]:
            if values is None:
                raise WatchedKeyChanged("nothing was executed: a watched key has changed")
            set_results(results, values, raise_errors=self.raises_errors)
            return [result.outcome for result in results]

        try:
            await convert_reply(self._values(fence), read, self._call.timeout_s)
        except LeaseLost:
            assert self._lease is not None, "only a lease adds a fence"
            self._lease.contender.lapse()
            raise

    async def _values(self, fence: Sequence[bytes]) -> list[Any] | None:
        """The values of the answers; None if a watched key has changed."""
        commands = [command.encoded for command in self._commands]
        if self._once is not None:
            once = Once(self._cluster, self._once, commands, self._watched, fence, self._call.once_ttl_s, self._guard)
            return await once.execute(self._call.left_s)
        writes = [command.scripts for command in self._commands if command.writes]
        scripts = tuple(chain.from_iterable(writes)) if all(writes) else ()
        request = prepare_transaction(transaction(self._watched, commands, fence), writes=bool(writes), scripts=scripts)
        return await convert_reply(self._send_command(request), values_in)

    def _clear(self) -> None:
        super()._clear()
        self._watch, self._watched = [], []

    async def _send_command(self, command: EncodedCommand) -> bytes:
        if command.writes:
            return await self._cluster.write(command, self._call.left_s, self._guard)
        reply = await self._cluster.query(command.encoded, self._call.left_s)
        self._guard()
        return reply

    def _guard(self) -> None:
        """A restored cluster may still have the lock, and may use the same versions for other values."""
        if self._lease is not None and self._lease.contender.cluster_id in self._cluster.former_ids:
            raise LeaseLost("nothing was executed: the lease has ended with its cluster")
        if self._watched and self._watched_in != self._cluster.cluster_id:
            raise WatchedKeyChanged("nothing was executed: the cluster of the watched keys was replaced")


class AsyncTransaction(Transaction, AsyncQueue):
    """The transaction of an `AsyncClient`."""


class BlockingTransaction(Transaction, BlockingQueue):
    """The transaction of a `Client`."""
