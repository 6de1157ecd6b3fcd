"""Real servers for tests that must have the same result with and without TLS."""

import socket
import ssl
from pathlib import Path

import grpc
import pytest
import redis

import tfraft
from tests.support.certificates import of_server
from tests.support.server_processes import Site
from tfraft.adapters.network.wire.names import host_of
from tfraft.server.config.addresses import port_of

TIMEOUT_S = 120

with_and_without_tls = pytest.mark.parametrize("uses_tls", [False, True], ids=["plain", "tls"])


class OptionalTlsSite(Site):
    """A site whose servers and clients all use TLS, or none of them. The clients have the certificate of n1."""

    def __init__(self, path, uses_tls):
        super().__init__(path)
        self._uses_tls = uses_tls
        self._context = None
        if uses_tls:
            of_server(path)
            ca, cert, key = self._files("n1").values()
            self._context = ssl.create_default_context(cafile=ca)
            self._context.load_cert_chain(cert, key)

    def serve(self, server_id, *args, source=None):
        if self._uses_tls and server_id != "n1":
            of_server(self.path, server_id)
        options = [f"--tls-{name}={file}" for name, file in self._files(server_id).items()]
        return super().serve(server_id, *args, *options, source=source)

    def connect(self, name):
        """A blocking socket that is connected to the address with this name."""
        address = self.address(name)
        sock = socket.create_connection((host_of(address), port_of(address)), TIMEOUT_S)
        return self._context.wrap_socket(sock, server_hostname=host_of(address)) if self._uses_tls else sock

    def redis_client(self, name="redis"):
        """A client of redis-py for the address with this name."""
        if not self._uses_tls:
            return redis.Redis.from_url(f"redis://{self.address(name)}", socket_timeout=TIMEOUT_S)
        ca, cert, key = self._files("n1").values()
        url = f"rediss://{self.address(name)}"
        return redis.Redis.from_url(url, socket_timeout=TIMEOUT_S, ssl_ca_certs=ca, ssl_certfile=cert, ssl_keyfile=key)

    def python_client(self):
        """A blocking Python client of n1."""
        files = {f"tls_{name}": file for name, file in self._files("n1").items()}
        return tfraft.connect(self.address("n1"), timeout_s=TIMEOUT_S, **files)

    def grpc_channel(self):
        """A blocking gRPC channel to n1, with a connection of its own."""
        options = [("grpc.use_local_subchannel_pool", 1), ("grpc.max_receive_message_length", -1)]
        if not self._uses_tls:
            return grpc.insecure_channel(self.address("n1"), options)
        ca, cert, key = (Path(file).read_bytes() for file in self._files("n1").values())
        return grpc.secure_channel(self.address("n1"), grpc.ssl_channel_credentials(ca, key, cert), options)

    def _files(self, server_id):
        names = {"ca": f"{server_id}-ca.crt", "cert": f"{server_id}.crt", "key": f"{server_id}.key"}
        return {kind: str(self.path / name) for kind, name in names.items()} if self._uses_tls else {}
