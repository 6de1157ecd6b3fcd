"""Simulates network faults without special privileges: all connections between servers go through relays.

A relay is a TCP proxy in front of one server. The calling server names itself in its first frame, so each direction
between two servers can be blocked separately. Blocked data arrive later, as on a real network that is repaired before
the connection times out.
"""

import asyncio
from asyncio import StreamReader, StreamWriter
from collections import defaultdict
from collections.abc import Iterable
from contextlib import suppress
from itertools import product
from random import Random
from typing import Final

from tfraft.adapters.network.tcp.frames import GREETING, MAX_HELLO_BYTES, FrameReader, read_hello
from tfraft.adapters.network.wire.entries import MalformedMessage
from tfraft.adapters.network.wire.names import host_of
from tfraft.core.configuration import ServerId
from tfraft.server.config.addresses import port_of

PIECE_BYTES: Final = 65_536
NOT_A_MEMBER: Final = ""
"""A caller that is not a member: a client, an operator, or a server looking for its cluster. Never blocked."""


class RelayLink:
    """One direction of the link between two servers."""

    def __init__(self) -> None:
        self.delay_s = 0.0
        self.cut_rate = 0.0
        """The probability that the connection is closed in the middle of a piece of data."""
        self.bytes_per_s: float | None = None
        """The bandwidth, which all connections over this link share. Only `bench/overload.py` sets it."""
        self._free_at = 0.0
        self._open = asyncio.Event()
        self._open.set()

    def close(self) -> None:
        """Block all data."""
        self._open.clear()

    def repair(self) -> None:
        """Remove all faults. Blocked data arrive at once."""
        self.delay_s = 0.0
        self.cut_rate = 0.0
        self.bytes_per_s = None
        self._open.set()

    async def wait_for_delivery(self, size_bytes: int) -> None:
        """Wait until a piece of data sent now would arrive."""
        if self.bytes_per_s is not None:
            now = asyncio.get_running_loop().time()
            self._free_at = max(self._free_at, now) + size_bytes / self.bytes_per_s
            await asyncio.sleep(self._free_at - now)
        if self.delay_s:
            await asyncio.sleep(self.delay_s)
        await self._open.wait()


class RelayLinks:
    """All links between servers, initially without faults."""

    def __init__(self, rng: Random) -> None:
        self.rng = rng
        self._links: defaultdict[tuple[ServerId, ServerId], RelayLink] = defaultdict(RelayLink)

    def between(self, sender: ServerId, receiver: ServerId) -> RelayLink:
        """The link from one server to another."""
        return RelayLink() if NOT_A_MEMBER in (sender, receiver) else self._links[sender, receiver]

    def block(self, senders: Iterable[ServerId], receivers: Iterable[ServerId]) -> None:
        """Block all data from any of the senders to any of the receivers."""
        for sender, receiver in product(senders, receivers):
            self.between(sender, receiver).close()

    def repair(self) -> None:
        """Remove all faults."""
        for link in self._links.values():
            link.repair()


class Relay:
    """Forwards connections to `server_id`, which listens at `address`, subject to the faults in `links`."""

    def __init__(self, server_id: ServerId, address: str, links: RelayLinks) -> None:
        self._server_id = server_id
        self._address = address
        self._links = links
        self._server: asyncio.Server | None = None
        self._calls: set[asyncio.Task[None]] = set()
        self._is_closed = False

    async def listen(self, address: str) -> str:
        """Accept connections at this address, where port 0 means any free port; returns the actual address."""
        self._server = await asyncio.start_server(self._accept, host_of(address), port_of(address))
        return f"{host_of(address)}:{self._server.sockets[0].getsockname()[1]}"

    async def close(self) -> None:
        """Close all connections, and stop listening."""
        self._is_closed = True
        if self._server is not None:
            self._server.close()
        for call in self._calls:
            call.cancel()
        if self._calls:
            await asyncio.wait(self._calls)

    def _accept(self, reader: StreamReader, writer: StreamWriter) -> None:
        if self._is_closed:  # The event loop reports a connection a turn after it has accepted it.
            writer.transport.abort()
            return
        call = asyncio.create_task(self._forward(reader, writer))
        # A task that is cancelled before its first step runs none of its code, not even a `finally`.
        call.add_done_callback(lambda _: writer.transport.abort())
        self._calls.add(call)
        call.add_done_callback(self._calls.discard)

    async def _forward(self, reader: StreamReader, writer: StreamWriter) -> None:
        """Forward one connection until it ends. The caller must close `writer`."""
        server_writer: StreamWriter | None = None
        try:
            first_bytes, caller = await read_caller(reader)
            server_reader, server_writer = await asyncio.open_connection(host_of(self._address), port_of(self._address))
            to_server = self._links.between(caller, self._server_id)
            to_caller = self._links.between(self._server_id, caller)
            async with asyncio.TaskGroup() as group:
                group.create_task(self._pump(first_bytes, reader, server_writer, to_server))
                group.create_task(self._pump(b"", server_reader, writer, to_caller))
        except* OSError, RuntimeError:
            pass  # One end has closed the connection (uvloop raises RuntimeError then), so we close the other.
        finally:
            if server_writer is not None:
                server_writer.transport.abort()

    async def _pump(self, first: bytes, reader: StreamReader, writer: StreamWriter, link: RelayLink) -> None:
        """Forward the data of one direction, starting with `first`, which has already been read.

        Always ends with an error, so that the task group also cancels the other direction."""
        # With a limit of 0, `drain` waits until everything is sent. Buffered data would be lost in the abort.
        writer.transport.set_write_buffer_limits(0)
        data = first or await reader.read(PIECE_BYTES)
        while data:
            await link.wait_for_delivery(len(data))
            if link.cut_rate and self._links.rng.random() < link.cut_rate:
                writer.write(data[: self._links.rng.randrange(len(data))])
                raise ConnectionError("cut in the middle")
            writer.write(data)
            await writer.drain()
            data = await reader.read(PIECE_BYTES)
        raise ConnectionError("the connection is closed")


async def read_caller(reader: StreamReader) -> tuple[bytes, ServerId]:
    """The first bytes of a connection, and the id of the caller; NOT_A_MEMBER if it does not use our protocol."""
    received = b""
    while GREETING.startswith(received[: len(GREETING)]) or received.startswith(GREETING):
        data = await reader.read(PIECE_BYTES)
        if not data:
            break
        received += data
        if len(received) > len(GREETING) and received.startswith(GREETING):
            with suppress(MalformedMessage):
                for _, body in FrameReader(MAX_HELLO_BYTES).feed(received[len(GREETING) :]):
                    claim = read_hello(body)
                    return received, claim.caller if claim else NOT_A_MEMBER
    return received, NOT_A_MEMBER
