"""A simple connection for single requests, before and after a load."""

import asyncio
import ssl
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any, Final

import hiredis

from tfraft.adapters.network.access.credentials import NO_CREDENTIALS, Credentials
from tfraft.adapters.network.lookups import wait_for_name
from tfraft.adapters.network.sockets import handed_to_loop
from tfraft.adapters.security.tls import handshake_problem
from tfraft.errors import CommandError, Unavailable
from tfraft.support.terminal.escapes import escaped
from tfraft.tools.bench.client import CONNECT_WAIT_S, socket_for_login
from tfraft.tools.bench.workload import pack_request

_ANSWER_WAIT_S: Final = 10.0
_NOTHING: Final = object()
"""What the reader returns while a reply is incomplete. None would be a nil reply."""


class RedisConnection:
    """One connection; create it with `connect`."""

    def __init__(self, address: str, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.address = address
        self._reader = reader
        self._writer = writer
        self._replies = hiredis.Reader(notEnoughData=_NOTHING)

    async def execute(self, requests: bytes, count: int = 1) -> list[Any]:
        """Send `count` requests and return their replies; errors are `hiredis.ReplyError`. Raises Unavailable."""
        try:
            async with asyncio.timeout(_ANSWER_WAIT_S):
                self._writer.write(requests)
                return [await self._next() for _ in range(count)]
        except TimeoutError:
            raise Unavailable(f"{self.address} does not answer") from None
        except OSError as error:
            raise Unavailable(f"{self.address}: {error.strerror or error}") from None
        except hiredis.ProtocolError:
            raise Unavailable(f"{self.address} answers, but does not use the Redis protocol") from None

    async def _next(self) -> Any:
        while (reply := self._replies.gets()) is _NOTHING:
            data = await self._reader.read(65_536)
            if not data:
                raise Unavailable(f"{self.address} closed the connection without a reply")
            self._replies.feed(data)
        return reply


@asynccontextmanager
async def connect(address: str, credentials: Credentials = NO_CREDENTIALS) -> AsyncIterator[RedisConnection]:
    """A connection to `address`, logged in with `credentials`, for the duration of the block.

    Raises Unavailable if it cannot be established, CommandError if the login fails."""
    await wait_for_name(address)
    try:
        async with asyncio.timeout(CONNECT_WAIT_S):
            sock = await socket_for_login(address, credentials)
            with handed_to_loop(sock):
                reader, writer = await asyncio.open_connection(sock=sock, **credentials.tls_arguments(address))
    except TimeoutError:
        raise Unavailable(f"{address} does not answer") from None
    except Unavailable:
        raise Unavailable(f"{address} is not a Redis port, or requires TLS", remedy="--tls-ca FILE") from None
    except ssl.SSLError as error:
        raise Unavailable(f"{address}: TLS handshake failed: {handshake_problem(error)}") from None
    except OSError:
        raise Unavailable(f"no server is listening at {address}") from None
    try:
        connection = RedisConnection(address, reader, writer)
        if login := credentials.login:
            (reply,) = await connection.execute(pack_request("AUTH", login.name, login.password))
            if isinstance(reply, hiredis.ReplyError):
                raise CommandError(f"{address} rejects the login of {escaped(login.name)}: {escaped(str(reply))}")
        yield connection
    finally:
        writer.transport.abort()


async def check_server(address: str, credentials: Credentials, handshake: list[tuple[str, ...]]) -> None:
    """Check that the server at `address` accepts these commands.

    Raises Unavailable if it does not answer, CommandError with its message if it refuses."""
    async with connect(address, credentials) as connection:
        for words in handshake:
            (reply,) = await connection.execute(pack_request(*words))
            if isinstance(reply, hiredis.ReplyError):
                raise CommandError(f"{address} refuses {' '.join(words)}: {escaped(str(reply))}")
