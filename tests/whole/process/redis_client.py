"""A minimal Redis client for tests, which returns every reply unchanged."""

import asyncio
import ssl
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress

import hiredis

Reply = object
Lost = ConnectionError


class RedisClient:
    """One connection. Replies are as hiredis parses them, and error replies are `hiredis.ReplyError` objects."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader = reader
        self._writer = writer
        self._replies = hiredis.Reader()

    async def ask(self, *words: str) -> Reply:
        """Send a command and return its reply. Raises `Lost` if the connection ends first."""
        parts = [f"${len(word.encode())}\r\n{word}\r\n" for word in words]
        self._writer.write(f"*{len(words)}\r\n{''.join(parts)}".encode())
        return await self.next()

    async def next(self) -> Reply:
        """The next reply or message. Raises as `ask` does."""
        while (reply := self._replies.gets()) is False:
            data = await self._reader.read(65_536)
            if not data:
                raise Lost("the server has hung up")
            self._replies.feed(data)
        return reply

    async def close(self) -> None:
        """Close the connection."""
        self._writer.close()
        with suppress(OSError):
            await self._writer.wait_closed()


@asynccontextmanager
async def redis_client(address: str, tls: ssl.SSLContext | None = None) -> AsyncIterator[RedisClient]:
    """A connection to the node at `address`, `host:port`, for the `with` block."""
    host, _, port = address.rpartition(":")
    client = RedisClient(*await asyncio.open_connection(host, int(port), ssl=tls))
    try:
        yield client
    finally:
        await client.close()
