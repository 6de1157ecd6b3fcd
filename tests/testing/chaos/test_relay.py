"""The network faults of `tf-raft chaos`: they affect each direction separately, and only servers."""

import asyncio
import socket
from collections.abc import AsyncIterator, Coroutine
from contextlib import asynccontextmanager, suppress
from random import Random
from typing import Any

import pytest

from tests.support.recorder import DEADLINE_S, run_virtually
from tfraft.adapters.network.tcp.frames import GREETING, FrameKind, frame, write_hello
from tfraft.adapters.network.wire.identity import Claim
from tfraft.testing.chaos.relay import Relay, RelayLinks

uvloop = pytest.importorskip("uvloop", reason="needs Linux or macOS: `tf-raft chaos` runs on uvloop")

HELLO = GREETING + frame(FrameKind.HELLO, write_hello(Claim("", "n1", "n2")))
HOST = "127.0.0.1"


class Line:
    """A connection from n1 to an echo server as n2."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.reader = reader
        self.writer = writer

    async def receives(self, text: bytes) -> None:
        """Wait until exactly this has been received."""
        assert await self.reader.readexactly(len(text)) == text

    async def receives_nothing(self) -> None:
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(0.1):
                await self.reader.read(1)


@asynccontextmanager
async def line(links: RelayLinks, greeting: bytes) -> AsyncIterator[Line]:
    async def echo(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        while data := await reader.read(1000):
            writer.write(data)
        writer.close()

    server = await asyncio.start_server(echo, HOST, 0)
    relay = Relay("n2", f"{HOST}:{server.sockets[0].getsockname()[1]}", links)
    address = await relay.listen(f"{HOST}:0")
    reader, writer = await asyncio.open_connection(HOST, int(address.rpartition(":")[2]))
    try:
        writer.write(greeting)
        made = Line(reader, writer)
        await made.receives(greeting)
        yield made
    finally:
        writer.close()
        await relay.close()
        server.close()


def run(scenario: Coroutine[Any, Any, None]) -> None:
    uvloop.run(asyncio.wait_for(scenario, DEADLINE_S))


@pytest.mark.parametrize(("sender", "receiver"), [("n1", "n2"), ("n2", "n1")])
def test_data_sent_over_a_cut_link_arrive_after_it_is_mended(sender: str, receiver: str) -> None:
    async def scenario() -> None:
        links = RelayLinks(Random(1))
        async with line(links, HELLO) as n1:
            links.block([sender], [receiver])
            n1.writer.write(b"late")
            await n1.receives_nothing()
            links.repair()
            await n1.receives(b"late")

    run(scenario())


def test_connections_share_the_bandwidth_of_their_link():
    async def scenario():
        link = RelayLinks(Random(1)).between("n1", "n2")
        link.bytes_per_s = 1000
        began = asyncio.get_running_loop().time()
        await asyncio.gather(link.wait_for_delivery(2000), link.wait_for_delivery(3000))
        return asyncio.get_running_loop().time() - began

    assert run_virtually(scenario()) == pytest.approx(5, abs=0.1)


def test_cut_link_does_not_affect_other_connections() -> None:
    async def scenario() -> None:
        links = RelayLinks(Random(1))
        async with line(links, HELLO) as n1, line(links, b"PING\r\n") as client:
            links.block(["n3", "n2"], ["n2", "n3"])
            n1.writer.write(b"a")
            await n1.receives(b"a")
            links.block(["n1", "n2"], ["n1", "n2"])
            client.writer.write(b"b")
            await client.receives(b"b")

    run(scenario())


def test_connection_over_a_lossy_link_is_closed_during_a_transfer() -> None:
    async def scenario() -> None:
        links = RelayLinks(Random(1))
        async with line(links, HELLO) as n1:
            links.between("n1", "n2").cut_rate = 1.0
            n1.writer.write(b"x" * 1000)
            with pytest.raises(asyncio.IncompleteReadError):
                await n1.reader.readexactly(1000)

    run(scenario())


@pytest.mark.parametrize("turns", range(10))
@pytest.mark.parametrize("greeting", [b"", HELLO], ids=["silent", "hello"])
def test_closing_a_relay_ends_a_connection_at_any_stage_of_its_setup(greeting, turns):
    async def scenario():
        with socket.create_server((HOST, 0)) as server:
            relay = Relay("n2", f"{HOST}:{server.getsockname()[1]}", RelayLinks(Random(1)))
            address = await relay.listen(f"{HOST}:0")
            # A blocking call connects without a turn of the event loop, so the relay has not seen the caller yet.
            with socket.create_connection((HOST, int(address.rpartition(":")[2]))) as caller:
                caller.sendall(greeting)
                caller.setblocking(False)
                for _ in range(turns):
                    await asyncio.sleep(0)
                await relay.close()
                with suppress(ConnectionResetError):
                    assert await asyncio.get_running_loop().sock_recv(caller, 1) == b""

    run(scenario())
