"""Connections that a server of this process takes for those of another account, with or without root."""

import asyncio
import os
import socket

from tests.support.relay import Relay
from tests.support.systems import needs_linux

STRANGER = 20002
REFUSAL = "this port belongs to another account of this machine"

needs_accounts = needs_linux("the kernel must report the owner of a socket")


class Stranger:
    """Another account. Only root can give away a socket; otherwise this process pretends to have a new account."""

    def __init__(self, monkeypatch):
        self._is_root = os.geteuid() == 0
        self.account = STRANGER if self._is_root else os.geteuid()
        self._monkeypatch = monkeypatch
        monkeypatch.delenv("SUDO_UID", raising=False)

    def connect(self, address, interface=b""):
        """A socket of this account that is connected to `host:port`."""
        host, _, port = address.rpartition(":")
        sock = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET)
        if self._is_root:
            os.fchown(sock.fileno(), self.account, -1)
        else:
            self._monkeypatch.setattr(os, "geteuid", lambda: self.account + 1)
        if interface:
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, interface)
        sock.connect((host.strip("[]"), int(port)))
        return sock

    def proxy(self, address):
        """A relay to `address` that runs under this account, so that any client can be used."""
        return _Proxy(address, self)


class _Proxy(Relay):
    def __init__(self, target, stranger):
        super().__init__(target)
        self._stranger = stranger

    async def _connect(self, host, port):
        return await asyncio.open_connection(sock=self._stranger.connect(self.target))
