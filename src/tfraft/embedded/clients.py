"""The ways in which the calls of a replicated object reach a store. Each is a `CommandChannel`."""

import asyncio
import os
from collections.abc import Mapping
from contextlib import suppress
from functools import partial
from inspect import signature
from typing import Any

from tfraft.client.asynchronous import AsyncClient
from tfraft.client.blocking import Client
from tfraft.client.conversion import result_in
from tfraft.client.encoded_command import prepare
from tfraft.client.locking.leases import BaseLease
from tfraft.client.sending.retry_unknown import convert_reply
from tfraft.client.settings import CallSettings
from tfraft.clusters.remote.connect import aconnect, connect
from tfraft.errors import Unavailable
from tfraft.objects.calls import CommandChannel
from tfraft.server.config.addresses import addresses_in

_Held = tuple[asyncio.Future[AsyncClient], asyncio.Task[None]]
_CLOSED = "the client is closed: calls are possible only inside the `with` block"


class LazyClients:
    """A blocking client, and one for each event loop. Each connects at its first call, with the `options` of `connect`,
    so that nothing waits for a cluster that does not exist yet."""

    def __init__(self, addresses: str, options: Mapping[str, Any]) -> None:
        addresses_in(addresses)
        signature(connect).bind(addresses, **options)
        self._addresses = addresses
        self._options = options
        settings = CallSettings(**{name: options[name] for name in ("timeout_s", "once_ttl_s") if name in options})
        self.timeout_s = settings.timeout_s
        self.once_ttl_s = settings.once_ttl_s
        self._blocking: list[Client] = []
        self._by_loop: dict[tuple[int, asyncio.AbstractEventLoop], _Held] = {}
        """Also by process id: after a fork, the loops of the parent must be left alone."""
        self.is_closed = False

    def client(self) -> Client:
        """The blocking client. Raises Unavailable."""
        if self.is_closed:
            raise Unavailable(_CLOSED)
        if not self._blocking:
            client = connect(self._addresses, **self._options)  # With a lock, each thread would wait for all before it.
            self._blocking.append(client)
            if client is not self._blocking[0] or self.is_closed:
                client.close()
        return self._blocking[0]

    async def async_client(self) -> AsyncClient:
        """The client of the running event loop. Raises Unavailable."""
        if self.is_closed:
            raise Unavailable(_CLOSED)
        key = os.getpid(), asyncio.get_running_loop()
        if key not in self._by_loop:
            opened: asyncio.Future[AsyncClient] = asyncio.Future()
            task = asyncio.create_task(self._hold(opened), name="tf-raft client")
            task.add_done_callback(partial(self._forget, key))
            self._by_loop[key] = opened, task
        opened, _ = self._by_loop[key]
        return opened.result() if opened.done() else await asyncio.shield(opened)

    def execute(self, words: list[bytes], lease: BaseLease | None = None) -> Any:
        return _send(self.client(), words, lease)

    async def start(self, words: list[bytes], lease: BaseLease | None = None) -> Any:
        return await _send(await self.async_client(), words, lease)

    def close(self) -> None:
        """Close all clients. Those of event loops end when their loops get to it."""
        self.is_closed = True
        for client in self._blocking[:1]:
            client.close()
        for (process_id, loop), (_, task) in list(self._by_loop.items()):
            if process_id == os.getpid():
                with suppress(RuntimeError):  # The loop is closed.
                    loop.call_soon_threadsafe(task.cancel)

    async def aclose(self) -> None:
        """Like `close`, and wait for the client of the running loop."""
        held = self._by_loop.get((os.getpid(), asyncio.get_running_loop()))
        self.close()
        if held is not None:
            await asyncio.wait([held[1]])

    async def _hold(self, opened: asyncio.Future[AsyncClient]) -> None:
        """Keep a client open until this task is cancelled, as it is at the end of `asyncio.run`."""
        async with await aconnect(self._addresses, **self._options) as client:
            opened.set_result(client)
            await asyncio.Future()

    def _forget(self, key: tuple[int, asyncio.AbstractEventLoop], task: asyncio.Task[None]) -> None:
        opened, _ = self._by_loop.pop(key)
        if not opened.done():
            opened.set_exception((not task.cancelled() and task.exception()) or Unavailable(_CLOSED))
            opened.exception()  # The callers may all have been cancelled.


class GivenClient:
    """A client that the application has connected."""

    def __init__(self, client: Client | AsyncClient) -> None:
        self._client = client
        self.timeout_s = client.settings.timeout_s
        self.once_ttl_s = client.settings.once_ttl_s

    def execute(self, words: list[bytes], lease: BaseLease | None = None) -> Any:
        if isinstance(self._client, AsyncClient):
            raise TypeError("blocking calls need the client of tfraft.connect, not that of aconnect")
        return _send(self._client, words, lease)

    async def start(self, words: list[bytes], lease: BaseLease | None = None) -> Any:
        if isinstance(self._client, AsyncClient):
            return await _send(self._client, words, lease)
        return await asyncio.to_thread(_send, self._client, words, lease)


class FencedClient:
    """Sends each command through `channel` in a transaction that is fenced by `lease`."""

    def __init__(self, channel: CommandChannel, lease: BaseLease) -> None:
        self._channel = channel
        self._lease = lease
        self.timeout_s = channel.timeout_s
        self.once_ttl_s = channel.once_ttl_s

    def execute(self, words: list[bytes]) -> Any:
        if isinstance(self._channel, LazyClients | GivenClient):
            return self._channel.execute(words, self._lease)
        self._lease.contender.fence()  # An object in memory does not have the lock.
        return self._channel.execute(words)

    async def start(self, words: list[bytes]) -> Any:
        if isinstance(self._channel, LazyClients | GivenClient):
            return await self._channel.start(words, self._lease)
        return self.execute(words)


def _send(client: Client | AsyncClient, words: list[bytes], lease: BaseLease | None) -> Any:
    if lease is None and isinstance(client, AsyncClient) and words[0] == b"EVALMETHOD":
        settings = client.settings  # Like `execute`, which would add a quarter to the time of a call here.
        return convert_reply(client.cluster.write(prepare(words), settings.left_s), result_in, settings.timeout_s)
    if lease is None:
        return client.execute(*words)
    transaction = client.transaction(lease=lease)
    transaction.execute(*words)
    return transaction.execute()
