"""A connection that fails before it is accepted does not disturb its port. Windows reports that as WSAECONNRESET."""

import asyncio
import errno
import os
import socket

import pytest

from tests.support.certificates import of_client, of_server
from tests.support.recorder import eventually
from tfraft.adapters.network.access import tls_listener
from tfraft.adapters.network.access.credentials import Credentials
from tfraft.adapters.network.access.guard import NO_GUARD, Guard
from tfraft.adapters.network.listening import listen
from tfraft.support.system.connections import ListeningSocket


def fail_next_accept(monkeypatch, number):
    """Lets the system drop the next connection with this error. Returns a list that then contains the error."""
    failures = []
    accept = socket.socket._accept

    def accept_or_fail(listening):
        descriptor, address = accept(listening)
        if failures:
            return descriptor, address
        socket.close(descriptor)
        failures.append(OSError(number, os.strerror(number)))
        raise failures[0]

    monkeypatch.setattr(socket.socket, "_accept", accept_or_fail, raising=False)
    return failures


@pytest.mark.parametrize("number", [errno.ECONNRESET, errno.EHOSTUNREACH], ids=["reset", "unreachable"])
@pytest.mark.parametrize("has_tls", [False, True], ids=["plain", "tls"])
async def test_port_serves_the_next_client_without_a_pause_or_a_log_line(
    tmp_path, monkeypatch, caplog, has_tls, number
):
    monkeypatch.setattr(tls_listener, "_PAUSE_S", 3_600)
    guard = Guard(of_server(tmp_path)) if has_tls else NO_GUARD

    served = []

    class Served(asyncio.Protocol):
        def connection_made(self, transport):
            served.append(transport)

    listener, port = await listen(Served, "127.0.0.1", 0, guard)
    try:
        failures = fail_next_accept(monkeypatch, number)
        with socket.create_connection(("127.0.0.1", port)):
            await eventually(lambda: failures)
        assert not caplog.records
        tls = Credentials(of_client(tmp_path)).tls_arguments(f"127.0.0.1:{port}", "n1") if has_tls else {}
        client, _ = await asyncio.get_running_loop().create_connection(asyncio.Protocol, "127.0.0.1", port, **tls)
        await eventually(lambda: served)
        client.abort()
        served[0].abort()
    finally:
        listener.close()
        await listener.wait_closed()


def test_lack_of_files_is_still_reported(monkeypatch):
    with ListeningSocket.at("127.0.0.1", 0, socket.AF_INET, 1) as listening:
        failures = fail_next_accept(monkeypatch, errno.EMFILE)
        with socket.create_connection(listening.getsockname()), pytest.raises(OSError, match="files") as raised:
            listening.accept()
    assert [raised.value] == failures
