"""Commands executed by the connection itself return exactly the reply of a real Redis, in both protocols."""

from __future__ import annotations

import asyncio
import shlex
from pathlib import Path

import hiredis
import pytest

from tests.resp.resp_lab import lab, on_both_loops, request
from tests.whole.differential.connection_lines import SAME


class RawConnection:
    """A connection that returns the unprocessed bytes of each reply."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader = reader
        self.writer = writer

    async def call(self, line: str) -> bytes:
        """Send a command, and return the bytes of the reply."""
        self.writer.write(request(*shlex.split(line)))
        parser = hiredis.Reader(notEnoughData=self)
        seen = b""
        while parser.gets() is self:  # The reply is not complete yet.
            async with asyncio.timeout(30):
                arrived = await self._reader.read(1 << 16)
            assert arrived, f"the connection ended at {line}"
            parser.feed(arrived)
            seen += arrived
        return seen


@pytest.mark.parametrize("protocol", ["2", "3"])
@pytest.mark.parametrize("name", SAME)
@on_both_loops
async def test_connection_commands_return_the_replies_of_redis(redis_socket: Path, name: str, protocol: str) -> None:
    async with lab() as one:
        theirs = RawConnection(*await asyncio.open_unix_connection(redis_socket))
        ours = RawConnection(*await asyncio.open_connection("127.0.0.1", one.server.port))
        for connection in (theirs, ours):
            await connection.call(f"HELLO {protocol}")
            await connection.call("FLUSHALL")
        for line in filter(None, map(str.strip, SAME[name].splitlines())):
            assert await ours.call(line) == await theirs.call(line), line
        theirs.writer.close()
        ours.writer.close()
