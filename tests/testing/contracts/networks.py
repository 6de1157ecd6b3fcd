"""The networks for the contract tests. To test a new one, add it to NETWORKS."""

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Callable, Coroutine
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from tests.support.certificates import of_server
from tests.support.recorder import run
from tests.support.steady_uvloop import SteadyUvloop
from tfraft.adapters.network import memory, outbox
from tfraft.adapters.network.access.credentials import Credentials
from tfraft.adapters.network.access.guard import Guard
from tfraft.adapters.network.grpc import server as grpc
from tfraft.adapters.network.tcp import server as tcp
from tfraft.ports import PeerFactory, Server


class Network(ABC):
    """A network under test: creates servers, and has a PeerFactory."""

    max_waiting_messages: int
    loop_factory: Callable[[], asyncio.AbstractEventLoop] | None = None

    @abstractmethod
    def server(self, address: str = "") -> Server:
        """Create a server, without starting it, at `address` or at a free one."""

    @property
    @abstractmethod
    def connect(self) -> PeerFactory:
        """The PeerFactory of this network."""

    def end(self) -> None:
        """Release the resources of this network."""
        return

    def run(self, scenario: Coroutine[Any, Any, None]) -> None:
        run(scenario, self.loop_factory)


class Memory(Network):
    max_waiting_messages = memory.MAX_WAITING_MESSAGES

    def __init__(self) -> None:
        self._network = memory.MemoryNetwork()
        self._made = 0

    def server(self, address: str = "") -> Server:
        server = memory.MemoryServer()
        self._made += 1
        self._network.add(address or f"server{self._made}", server)
        return server

    @property
    def connect(self) -> PeerFactory:
        return self._network.connect


class Grpc(Network):
    max_waiting_messages = outbox.MAX_WAITING_MESSAGES

    def server(self, address: str = "127.0.0.1:0") -> Server:
        host, _, port = address.rpartition(":")
        return grpc.GrpcServer(host, int(port))

    @property
    def connect(self) -> PeerFactory:
        return grpc.connect


class GrpcWithUvloop(Grpc):
    loop_factory = SteadyUvloop


class Tcp(Network):
    max_waiting_messages = outbox.MAX_WAITING_MESSAGES

    def server(self, address: str = "127.0.0.1:0") -> Server:
        host, _, port = address.rpartition(":")
        return tcp.TcpServer(host, int(port))

    @property
    def connect(self) -> PeerFactory:
        return tcp.connect


class TcpWithUvloop(Tcp):
    loop_factory = SteadyUvloop


class GrpcToTcpServer(Tcp):
    @property
    def connect(self) -> PeerFactory:
        return grpc.connect


class GrpcToTcpServerWithUvloop(GrpcToTcpServer):
    loop_factory = SteadyUvloop


class Tls(TcpWithUvloop):
    def __init__(self) -> None:
        self._files = TemporaryDirectory()
        self._tls = of_server(Path(self._files.name), hosts=[f"n{number}" for number in range(10)])

    def server(self, address: str = "127.0.0.1:0") -> Server:
        host, _, port = address.rpartition(":")
        return tcp.TcpServer(host, int(port), guard=Guard(self._tls))

    def end(self) -> None:
        self._files.cleanup()

    @property
    def connect(self) -> PeerFactory:
        return tcp.connector("", "n1", Credentials(self._tls, server_id="n1"))


NETWORKS: list[Callable[[], Network]] = [
    Memory,
    Grpc,
    GrpcWithUvloop,
    Tcp,
    TcpWithUvloop,
    GrpcToTcpServer,
    GrpcToTcpServerWithUvloop,
    Tls,
]
