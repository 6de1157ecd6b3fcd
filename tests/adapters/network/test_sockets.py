"""Listening sockets."""

import asyncio
import socket
from contextlib import ExitStack

from tests.resp.resp_lab import on_both_loops
from tests.support.systems import needs_linux
from tfraft.adapters.network.access.tls_listener import listen_at_all_addresses
from tfraft.adapters.network.listening import listen

pytestmark = needs_linux("more than 128 waiting connections")


def connect_many(port):
    """Raises TimeoutError if the system drops one of the connections, as none is accepted meanwhile."""
    with ExitStack() as stack:
        for _ in range(300):
            stack.enter_context(socket.create_connection(("127.0.0.1", port), timeout=10))


@on_both_loops
async def test_hundreds_of_connections_can_wait_for_a_busy_server():
    listener, port = await listen(asyncio.Protocol, "127.0.0.1", 0)
    try:
        connect_many(port)
    finally:
        listener.close()


def test_hundreds_of_connections_can_wait_for_a_busy_server_with_tls():
    (listening,) = listen_at_all_addresses("127.0.0.1", 0)
    with listening:
        connect_many(listening.getsockname()[1])
