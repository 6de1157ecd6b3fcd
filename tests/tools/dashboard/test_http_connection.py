"""Connections to the dashboard without a request, or with a slow one."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager

import pytest
from starlette.responses import PlainTextResponse

from tests.support.recorder import DEADLINE_S, run
from tests.support.systems import needs_linux, takes_long
from tfraft.tools.dashboard import http_server, large_responses
from tfraft.tools.dashboard.http_server import MAX_REQUESTS
from tfraft.tools.dashboard.page_server import PageServer

ASK = b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"


class GreetingServer(PageServer):
    """Answers each request with a greeting."""

    def __init__(self, *arguments):
        super().__init__(lambda: PlainTextResponse("hello"), *arguments)


class RawClient:
    """A connection that is controlled by the test."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader = reader
        self.writer = writer

    async def is_greeted(self, request: bytes = ASK) -> bool:
        self.writer.write(request)
        async with asyncio.timeout(DEADLINE_S):
            return (await self._reader.readuntil(b"hello")).startswith(b"HTTP/1.1 200 OK\r\n")

    async def status(self):
        self.writer.write(ASK)
        return int((await self._reader.readline()).split()[1])

    async def is_hung_up_on(self) -> bool:
        async with asyncio.timeout(DEADLINE_S):
            return await self._reader.read() == b""


@asynccontextmanager
async def connections(server: PageServer, count: int) -> AsyncIterator[list[RawClient]]:
    """This number of connections, which are closed at the end."""
    async with AsyncExitStack() as connections:
        found = []
        for _ in range(count):
            reader, writer = await asyncio.open_connection("127.0.0.1", int(server.url.rpartition(":")[2]))
            connections.callback(writer.close)
            found.append(RawClient(reader, writer))
        yield found


@takes_long
def test_connections_without_a_request_do_not_keep_others_out(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(http_server, "IDENTIFICATION_TIMEOUT_S", 0.5)

    async def story() -> None:
        async with GreetingServer("127.0.0.1:0") as server, connections(server, MAX_REQUESTS) as silent:
            assert all([await connection.is_hung_up_on() for connection in silent])
            async with connections(server, 1) as [connection]:
                assert await connection.is_greeted()

    run(story(), asyncio.new_event_loop)


def test_incomplete_request_is_disconnected_after_a_timeout(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(http_server, "IDENTIFICATION_TIMEOUT_S", 0.5)

    async def story() -> None:
        async with GreetingServer("127.0.0.1:0") as server:
            for greeted in (0, 2):
                async with connections(server, 1) as [connection]:
                    assert all([await connection.is_greeted() for _ in range(greeted)])
                    connection.writer.write(ASK[:-2])
                    assert await connection.is_hung_up_on()

    run(story(), asyncio.new_event_loop)


@pytest.mark.slow
def test_body_of_an_answered_request_does_not_stop_the_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise clients that were refused could keep their connections."""
    monkeypatch.setattr(http_server, "IDENTIFICATION_TIMEOUT_S", 0.5)

    async def story() -> None:
        async with GreetingServer("127.0.0.1:0") as server, connections(server, 1) as [connection]:
            assert await connection.is_greeted(ASK[:-2] + b"Content-Length: 2\r\n\r\n")
            connection.writer.write(b"x")
            assert await connection.is_hung_up_on()

    run(story(), asyncio.new_event_loop)


class OneSlotServer(PageServer):
    """Its first response is larger than the buffers of sockets, and the others are greetings."""

    executed = 0

    def __init__(self, address):
        super().__init__(lambda: large_responses.LargeResponse(asyncio.Semaphore(1), self._execute), address)

    async def _execute(self):
        self.executed += 1
        return PlainTextResponse(bytes(32 << 20) if self.executed == 1 else "hello")


@needs_linux("other systems may buffer the whole response")
async def test_request_that_waits_too_long_behind_an_unread_response_is_not_executed(monkeypatch):
    monkeypatch.setattr(large_responses, "WAIT_TIMEOUT_S", 0.01)

    async with OneSlotServer("127.0.0.1:0") as server, connections(server, 2) as [stalled, waiting]:
        assert (await stalled.status(), await waiting.status(), server.executed) == (200, 503, 1)


async def test_client_that_does_not_read_its_response_loses_its_slot(monkeypatch):
    monkeypatch.setattr(large_responses, "SEND_TIMEOUT_S", 0.1)

    async with OneSlotServer("127.0.0.1:0") as server, connections(server, 2) as [stalled, waiting]:
        assert await stalled.status() == 200
        assert await waiting.is_greeted()
