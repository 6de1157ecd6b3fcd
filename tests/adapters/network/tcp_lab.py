"""Servers, raw clients and foreign servers over TCP, for the tests of that transport."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine
from contextlib import asynccontextmanager, suppress
from typing import Any

import pytest

from tests.support import recorder
from tests.support.recorder import DEADLINE_S, Recorder
from tests.support.steady_uvloop import SteadyUvloop
from tests.support.systems import needs_unix
from tfraft.adapters.network.tcp.frames import GREETING, Frame, FrameKind, FrameReader, frame, write_hello
from tfraft.adapters.network.tcp.server import TcpServer
from tfraft.adapters.network.wire.identity import Claim
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.core.messages import AppendEntries
from tfraft.core.requests import Answer, AnswerStatus

LoopFactory = Callable[[], asyncio.AbstractEventLoop]
Run = Callable[[Coroutine[Any, Any, None]], None]
"""Runs a coroutine to its end on one of the event loops."""

OK = Answer(AnswerStatus.OK, b"answer")
MIB = 1024 * 1024
WELCOME = frame(FrameKind.WELCOME)

_ON_UVLOOP = pytest.param(SteadyUvloop, marks=needs_unix("Windows has no uvloop"))
on_each_loop = pytest.mark.parametrize("loop_factory", [None, _ON_UVLOOP], ids=["asyncio", "uvloop"])


def run(story: Coroutine[Any, Any, None], loop_factory: LoopFactory | None) -> None:
    """Run `story` on an event loop of this kind. Fails if a callback or background task fails."""
    recorder.run(story, loop_factory)


def hello(claim: Claim | None = None) -> bytes:
    """The first bytes from a node with this claim, or from a client."""
    return GREETING + frame(FrameKind.HELLO, write_hello(claim))


def batch(number: int, size: int) -> AppendEntries:
    """A replication message of this size."""
    return AppendEntries(1, "n1", number, 0, Entries.of(Entry(1, EntryKind.COMMAND, bytes(size))))


@asynccontextmanager
async def serving(handler: Recorder, server: TcpServer | None = None) -> AsyncIterator[TcpServer]:
    """Start this server, or a new one, and stop it at the end."""
    server = server or TcpServer()
    await server.start(handler)
    try:
        yield server
    finally:
        await server.stop()


class RawConnection:
    """One end of a TCP connection, controlled by the test."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.reader = reader
        self.writer = writer
        self._frames = FrameReader()
        self._heard: list[Frame] = []

    async def send_all(self, *parts: bytes) -> None:
        """Send all of it, as fast as the other side receives it."""
        self.writer.write(b"".join(parts))
        await self.writer.drain()

    async def receive_frame(self) -> Frame | None:
        """Receive the next frame, or None if the connection is closed."""
        async with asyncio.timeout(DEADLINE_S):
            while not self._heard:
                data = b""
                # The other side may have closed the connection before it received all data.
                with suppress(ConnectionError):
                    data = await self.reader.read(MIB)
                if not data:
                    return None
                self._heard += self._frames.feed(data)
        return self._heard.pop(0)

    async def receive_until_closed(self) -> list[Frame]:
        """Receive all frames until the connection is closed."""
        frames = []
        while (one := await self.receive_frame()) is not None:
            frames.append(one)
        return frames


@asynccontextmanager
async def raw_connection(address: str) -> AsyncIterator[RawConnection]:
    """A connection to `address` over which nothing has been sent yet."""
    host, _, port = address.rpartition(":")
    reader, writer = await asyncio.open_connection(host, int(port))
    try:
        yield RawConnection(reader, writer)
    finally:
        writer.transport.abort()


Meet = Callable[[RawConnection], Awaitable[None]]
"""What a foreign server does with a connection."""


@asynccontextmanager
async def foreign_server(meet: Meet) -> AsyncIterator[str]:
    """The address of a server that is not ours. It calls `meet` for each connection, then closes it."""
    tasks: set[asyncio.Task[None]] = set()

    async def keep(wire: RawConnection) -> None:
        try:
            with suppress(ConnectionError, asyncio.IncompleteReadError):
                await meet(wire)
        finally:
            wire.writer.transport.abort()

    def admit(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        tasks.add(asyncio.create_task(keep(RawConnection(reader, writer))))

    server = await asyncio.start_server(admit, "127.0.0.1", 0, limit=1024)
    try:
        yield f"127.0.0.1:{server.sockets[0].getsockname()[1]}"
    finally:
        server.close()
        for task in tasks:
            task.cancel()
        outcomes = await asyncio.gather(*tasks, return_exceptions=True)
        assert all(outcome is None or isinstance(outcome, asyncio.CancelledError) for outcome in outcomes), outcomes


async def greeted(wire: RawConnection) -> None:
    """Wait for the HELLO of the other side."""
    await wire.reader.readexactly(len(hello()))
