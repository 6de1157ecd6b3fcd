"""A client that lacks its TLS settings sends no password to a server that requires TLS."""

import socket
import threading
from base64 import b64encode
from contextlib import suppress
from socketserver import BaseRequestHandler, ThreadingTCPServer

import pytest

import tfraft
from tests.support.systems import TAKES_SECONDS
from tfraft.cli.main import main

pytestmark = TAKES_SECONDS

PASSWORD = b"s3cr3t"
REACTIONS = {"closes": b"", "sends an alert": b"\x15\3\3\0\2\2\x46", "answers in HTTP": b"HTTP/1.1 400 Bad\r\n\r\n"}
"""What ports for TLS do with unencrypted data: ours, those of other libraries, and those of some proxies."""


class Listener(BaseRequestHandler):
    """Records all that a client sends, as an eavesdropper would."""

    def handle(self):
        with suppress(OSError):
            self.server.received.append(self.request.recv(65_536))
            self.request.sendall(self.server.reaction)
            self.request.shutdown(socket.SHUT_WR)
            while data := self.request.recv(65_536):
                self.server.received.append(data)


@pytest.fixture(params=REACTIONS)
def sent_by(request, tmp_path, monkeypatch):
    """A function that calls a client with the address of a port for TLS, and returns what the client has sent."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "password").touch(0o600)
    (tmp_path / "password").write_bytes(PASSWORD)

    def run(client):
        with ThreadingTCPServer(("127.0.0.1", 0), Listener) as server:
            server.received = []
            server.reaction = REACTIONS[request.param]
            threading.Thread(target=server.serve_forever, args=[0.01]).start()
            try:
                client(f"127.0.0.1:{server.server_address[1]}")
            finally:
                server.shutdown()
        return b"".join(server.received)

    return run


def assert_has_no_password(sent):
    assert sent, "the client has not connected"
    assert PASSWORD not in sent
    assert b64encode(PASSWORD) not in sent
    assert b64encode(b"ada:" + PASSWORD) not in sent
    assert b"authorization" not in sent


def test_python_client_sends_no_password(sent_by):
    def connect(address):
        with pytest.raises(tfraft.Unavailable):
            tfraft.connect(address, user="ada", password=PASSWORD, timeout_s=1)

    assert_has_no_password(sent_by(connect))


@pytest.mark.parametrize(
    "line",
    [
        "status --connect {} --user ada --password-file password",
        "backup monday --timeout 1 --connect {} --user ada --password-file password",
        "bench {} --user ada --password-file password",
        "import redis://{} --redis-password-file password",
        "export redis://{} --redis-password-file password",
    ],
    ids=lambda line: line.split()[0],
)
def test_command_sends_no_password(sent_by, line):
    assert_has_no_password(sent_by(lambda address: main(line.format(address).split())))
