"""Which connections count as those of another account."""

import asyncio
import errno
import os
import socket
import struct
import subprocess
import sys
from unittest.mock import Mock

import pytest

from tests.support.accounts import needs_accounts
from tfraft.support.system.local_accounts import comes_from_other_account, is_other_account

pytestmark = needs_accounts

TCP_REPAIR = 19


@pytest.fixture
def listener():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield listener


def address_of(listener):
    host, port = listener.getsockname()[:2]
    return f"{host}:{port}"


def accepts_other_account(listener):
    accepted, client = listener.accept()
    with accepted:
        return is_other_account(client[:2], accepted.getsockname()[:2])


def reset(client):
    client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    client.close()


def fail_to_open_sockets(monkeypatch, code):
    monkeypatch.setattr(socket, "socket", Mock(side_effect=OSError(code, os.strerror(code))))


@pytest.mark.parametrize(
    ("listen", "connect"),
    [("127.0.0.1", "127.0.0.1"), ("127.0.0.2", "127.0.0.2"), ("::1", "::1"), ("::ffff:127.0.0.1", "127.0.0.1")],
)
def test_accounts_are_told_apart_at_each_kind_of_loopback_address(listen, connect, stranger):
    family = socket.AF_INET6 if ":" in listen else socket.AF_INET
    try:
        listener = socket.create_server((listen, 0), family=family, dualstack_ipv6=listen.startswith("::ffff"))
    except OSError, ValueError:
        pytest.skip("needs IPv6")
    with listener:
        port = listener.getsockname()[1]
        with socket.create_connection((connect, port)):
            assert not accepts_other_account(listener)
        with stranger.connect(f"{connect}:{port}"):
            assert accepts_other_account(listener)


def test_socket_that_is_bound_to_the_interface_has_an_owner(listener, stranger):
    with stranger.connect(address_of(listener), interface=b"lo"):
        assert accepts_other_account(listener)


def test_account_that_has_used_sudo_is_ours(listener, stranger, monkeypatch):
    monkeypatch.setenv("SUDO_UID", str(stranger.account))
    with stranger.connect(address_of(listener)):
        assert not accepts_other_account(listener)


def test_sudo_uid_that_is_no_number_is_ignored(listener, stranger, monkeypatch):
    monkeypatch.setenv("SUDO_UID", "ada")
    with stranger.connect(address_of(listener)):
        assert accepts_other_account(listener)


def test_client_that_has_only_finished_sending_keeps_its_account(listener):
    with socket.create_connection(listener.getsockname()) as client:
        client.shutdown(socket.SHUT_WR)
        assert not accepts_other_account(listener)


@pytest.mark.parametrize("end", [socket.socket.close, reset])
def test_closed_socket_counts_as_another_account(listener, end):
    client = socket.create_connection(listener.getsockname())
    client.sendall(b"FLUSHALL\r\n")
    end(client)
    assert accepts_other_account(listener)


def test_listener_at_the_port_of_a_reset_client_is_not_taken_for_that_client(listener):
    with socket.socket() as client, socket.socket() as successor:
        for holder in (client, successor):  # Both hold the port from the start, so that no other test gets it.
            holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        client.bind(("127.0.0.1", 0))
        successor.bind(client.getsockname())
        client.connect(listener.getsockname())
        reset(client)
        successor.listen()
        assert accepts_other_account(listener)


def test_connection_that_was_reset_before_its_address_was_known_counts_as_another_account(listener):
    assert comes_from_other_account(asyncio.BaseTransport({"sockname": listener.getsockname()}))


def test_connection_to_another_address_than_loopback_is_not_looked_up():
    assert not comes_from_other_account(asyncio.BaseTransport({"sockname": ("192.0.2.1", 7001)}))


@pytest.mark.parametrize(("kernel", "is_refused"), [("6.6.87.2-microsoft-standard-WSL2", False), ("6.1.0-amd64", True)])
def test_open_connection_without_a_local_socket_is_let_in_only_on_wsl(
    listener, stranger, monkeypatch, kernel, is_refused
):
    monkeypatch.setattr(os, "uname", lambda: Mock(release=kernel))
    with stranger.connect(address_of(listener)) as client:
        try:
            client.setsockopt(socket.IPPROTO_TCP, TCP_REPAIR, 1)  # It then vanishes without a packet.
        except PermissionError:
            pytest.skip("needs root")
    assert accepts_other_account(listener) == is_refused


AS_NOBODY = """
import encodings.idna, os, socket
from tfraft.support.system.local_accounts import is_other_account
with socket.create_server(("127.0.0.1", 0)) as listener:
    {become_nobody}
    with socket.create_connection(listener.getsockname()) as client:
        print(os.geteuid(), is_other_account(client.getsockname(), client.getpeername()))
"""


@pytest.mark.process
@pytest.mark.parametrize(
    ("become_nobody", "is_refused"), [("os.setuid(65534)", False), ("os.unshare(os.CLONE_NEWUSER)", True)]
)
def test_nobody_is_a_stranger_only_in_a_user_namespace(become_nobody, is_refused):
    program = AS_NOBODY.format(become_nobody=become_nobody)
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True)
    if "PermissionError" in done.stderr:
        pytest.skip("needs root")
    assert done.stdout == f"65534 {is_refused}\n", done.stderr


@pytest.mark.parametrize(
    ("code", "is_refused"), [(errno.EAFNOSUPPORT, False), (errno.EPERM, False), (errno.EMFILE, True)]
)
def test_sandbox_lets_everyone_in_but_a_lack_of_descriptors_does_not(code, is_refused, listener, stranger, monkeypatch):
    with stranger.connect(address_of(listener)) as client:
        fail_to_open_sockets(monkeypatch, code)
        assert is_other_account(client.getsockname(), listener.getsockname()) is is_refused
