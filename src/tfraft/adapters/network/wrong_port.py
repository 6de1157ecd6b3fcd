"""Helpful errors for clients that connect to the wrong one of a server's ports.

--listen         for servers, and for clients of tf-raft
--resp-listen    for Redis clients
--http-listen    for browsers: the dashboard

`tf-raft start` has other options, and prints its addresses.
"""

import asyncio
import re
import socket
from contextlib import suppress
from typing import Any, Final, cast

from tfraft.adapters.network.access.credentials import Credentials
from tfraft.adapters.network.access.tls_transport import TlsTransport
from tfraft.adapters.network.sockets import connect_socket, handed_to_loop
from tfraft.adapters.network.wire.names import address_fault
from tfraft.errors import Unavailable
from tfraft.support.system.futures import settle

PROBE_TIMEOUT_S: Final = 0.5
_MAX_ANSWER_BYTES: Final = 1024

_OUR_ERROR: Final = "this port is for servers and clients of tf-raft"
"""Part of the error at this port, by which clients of all versions recognize it."""
_HTTP: Final = re.compile(rb"[A-Z]+ \S* ?(HTTP|$)|[A-Z]+ /")
_PROBE: Final = b"PING\r\n\r\n"
"""A valid Redis command, and an invalid HTTP request."""

_ONLY_PYTHON: Final = "this port of tf-raft start is only for tfraft.connect"
_ADVICE: Final = 'use the address that tf-raft start prints after "python", or the --listen address of tf-raft serve'

NOT_FOR_REDIS: Final = (
    b"-ERR this port is for browsers: "
    b'use the port that tf-raft start prints after "redis", or the --resp-listen port of tf-raft serve\r\n'
)


class OtherProtocol(Unavailable):
    """The server has sent something that is not in our protocol for TCP."""


def error_for_client(received: bytes, redis: str = "", *, is_client_port: bool = False) -> bytes:
    """The error for a client of another protocol at the port of --listen; empty if the protocol is unknown.

    `received` are its first bytes. `redis` is the address for Redis clients, if it may be disclosed."""
    if _HTTP.match(received):
        text = f"{_OUR_ERROR}: the dashboard has its own port (--http-listen)\n"
        if is_client_port:
            text = f'{_ONLY_PYTHON}: open the address that is printed after "dashboard"\n'
        head = f"HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nContent-Length: {len(text)}\r\n"
        return f"{head}Connection: close\r\n\r\n{text}".encode()
    if received.startswith((b"*", b"PING")):
        if is_client_port:
            return f'-ERR {_ONLY_PYTHON}: use the port that is printed after "redis"\r\n'.encode()
        return f"-ERR {_OUR_ERROR}: Redis clients must use {redis or 'the port of --resp-listen'}\r\n".encode()
    return b""


async def identify_service(address: str, credentials: Credentials, *, needs_grpc: bool = False) -> str:
    """A hint about what is listening at `address` instead of our server; empty if nothing, or if unknown."""
    if address_fault(address):
        return ""
    tls_options: list[dict[str, Any]] = [{}] if credentials.tls is None else [credentials.tls_arguments(address), {}]
    for tls in tls_options:
        answer = b""
        with suppress(OSError, ValueError):  # A timeout is an OSError as well.
            async with asyncio.timeout(PROBE_TIMEOUT_S):
                answer = await probe(address, tls)
        if _OUR_ERROR.encode() in answer:
            return ""
        if _ONLY_PYTHON.encode() in answer:
            return f"{_ONLY_PYTHON}: type commands at the prompt of tf-raft start" if needs_grpc else ""
        if answer.startswith(b"HTTP/"):
            return f"a web server answers there, maybe the dashboard: {_ADVICE}"
        if answer.startswith((b"+", b"-")):
            return f"that port is for Redis clients: {_ADVICE}"
    return ""


async def probe(address: str, tls: dict[str, Any], timeout_s: float = PROBE_TIMEOUT_S) -> bytes:
    """The first bytes that `address` answers to a PING, on a connection with these `tls` arguments. `timeout_s` limits
    only the time to connect. Raises OSError, or ValueError for an invalid address."""
    return await first_answer(address, _PROBE, tls, timeout_s)


async def first_answer(address: str, request: bytes, tls: dict[str, Any], timeout_s: float) -> bytes:
    """Like `probe`, for any request. With an empty one, the connection is closed as soon as it is established."""
    host, _, port = address.rpartition(":")
    sock = await connect_socket(host.strip("[]"), int(port), timeout_s)
    return await _first_answer_on(sock, request, tls)


async def require_answer_without_tls(sock: socket.socket) -> None:
    """Use up the connection `sock` to find out whether its port may get an unencrypted password. Raises
    `Unavailable` or OSError if not.

    A client that has forgotten its TLS settings would otherwise show the password to the whole network, before the
    server closes the connection. Each port of tf-raft without TLS answers a PING, as does Redis. An answer in HTTP
    proves nothing: some proxies send one from their port for TLS."""
    answer = await _first_answer_on(sock, _PROBE, {})
    if not answer:
        raise Unavailable("the connection was closed")
    if not answer.startswith((b"+", b"-")):
        raise OtherProtocol("the server there is not a tf-raft server: it answers in another protocol")


async def _first_answer_on(sock: socket.socket, request: bytes, tls: dict[str, Any]) -> bytes:
    exchange = _Exchange(request)
    try:
        with handed_to_loop(sock):
            if tls:  # The TLS of uvloop can log a traceback if the other side resets the handshake.
                await TlsTransport(lambda: exchange, tls["ssl"], tls["server_hostname"]).start(sock)
            else:
                await asyncio.get_running_loop().create_connection(lambda: exchange, sock=sock)
        return await exchange.answer
    finally:
        if exchange.transport is not None:
            exchange.transport.abort()


class _Exchange(asyncio.Protocol):
    """Sends a request. `answer` gets the first bytes that arrive, or none if the connection ends first."""

    def __init__(self, request: bytes) -> None:
        self._request = request
        self.transport: asyncio.Transport | None = None
        self.answer: asyncio.Future[bytes] = asyncio.get_running_loop().create_future()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)
        if self._request:
            self.transport.write(self._request)
        else:
            self.transport.close()

    def data_received(self, data: bytes) -> None:
        settle(self.answer, data[:_MAX_ANSWER_BYTES])

    def connection_lost(self, exc: Exception | None) -> None:
        self.transport = None
        settle(self.answer, b"")
