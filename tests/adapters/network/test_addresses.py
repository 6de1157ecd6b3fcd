"""A host name may have several addresses, and some of them may be unreachable."""

import socket
from contextlib import ExitStack

from tests.adapters.network.tcp_lab import OK, serving
from tests.support.recorder import Recorder
from tests.support.systems import needs_linux
from tfraft.adapters.network.tcp.server import connect
from tfraft.core.requests import ClientQuery


def unresponsive(stack, address):
    """Make `address` accept no connection: a socket listens there with a full backlog."""
    listening = stack.enter_context(socket.socket())
    listening.bind(address)
    listening.listen(0)
    for _ in range(3):
        waiting = stack.enter_context(socket.socket())
        waiting.setblocking(False)
        waiting.connect_ex(address)


@needs_linux("a full backlog that leaves connections waiting")
async def test_unresponsive_address_of_a_host_does_not_prevent_trying_the_next(monkeypatch):
    resolve = socket.getaddrinfo

    def two_addresses(host, port, *args, **options):
        if host != "two.example" or options.get("flags"):
            return resolve(host, port, *args, **options)
        return [one for each in ("127.0.0.2", "127.0.0.1") for one in resolve(each, port, *args, **options)]

    monkeypatch.setattr(socket, "getaddrinfo", two_addresses)

    async with serving(Recorder(answer=lambda _: OK)) as server:
        port = int(server.address.rpartition(":")[2])
        with ExitStack() as stack:
            unresponsive(stack, ("127.0.0.2", port))
            peer = connect("n1", f"two.example:{port}")
            assert await peer.request(ClientQuery(b""), 20.0) == OK
            await peer.close()
