"""The network between the nodes of a `MemoryCluster`: in memory, or a user's own."""

from collections.abc import Callable, Sequence
from contextlib import AsyncExitStack
from typing import Final

from tfraft.adapters.network.memory import MemoryNetwork, MemoryServer
from tfraft.clusters.local.own_adapters import blaming
from tfraft.core.configuration import ServerId
from tfraft.core.messages import Message
from tfraft.core.requests import Answer, AnswerStatus, NodeRequest
from tfraft.errors import SettingError
from tfraft.node.arguments import check_server
from tfraft.port_checks import Methods, call_fault, check_methods
from tfraft.ports import Handler, OnAnswer, OnReply, OwnNetwork, PeerConnection, Server, notify_when_gone

NETWORK_METHODS: Final[Methods] = {"server": ("address",), "connect": ("server_id", "address")}
_CONNECTION_METHODS: Final[Methods] = {"send": ("message",), "request": ("request", "timeout_s"), "close": ()}


class NodeNetwork:
    """Nodes are found by their ids. The addresses in a log may be those of an earlier run, or of another network."""

    def __init__(self, own: OwnNetwork | None) -> None:
        self.own = own
        self._memory = MemoryNetwork()
        self._addresses: dict[ServerId, str] = {}

    async def assign(self, server_ids: Sequence[ServerId]) -> dict[ServerId, str]:
        """Give these nodes their addresses. In memory, the id of a node is its address."""
        if self.own is None:
            return {server_id: server_id for server_id in server_ids}
        addresses = await _free_addresses(self.own, server_ids)
        self._addresses |= addresses
        return addresses

    def server(self, server_id: ServerId) -> Server:
        """A new server at the address of this node."""
        if self.own is not None:
            with blaming(f"{type(self.own).__name__}.server"):
                return _OwnServer(self.own.server(self._addresses[server_id]))
        server = MemoryServer()
        self._memory.add(server_id, server)
        return server

    def connect(self, server_id: ServerId, address: str = "") -> PeerConnection:
        """A new connection to a node."""
        if self.own is None:
            return self._memory.connect(server_id, server_id)
        return _OwnConnection(self.own.connect(server_id, self._addresses.get(server_id, address)))


async def _free_addresses(network: OwnNetwork, server_ids: Sequence[ServerId]) -> dict[ServerId, str]:
    """An address for each node. A server may know its address only once it runs, so one is started and stopped."""
    addresses: dict[ServerId, str] = {}
    name = type(network).__name__
    async with AsyncExitStack() as stack:
        for server_id in server_ids:
            with blaming(f"{name}.server"):
                server = network.server("")
            check_server(f"the result of {name}.server", server)
            running = _OwnServer(server)
            await running.start(_NoNode())
            stack.push_async_callback(running.stop)
            if server.address in ("", *addresses.values()):
                raise SettingError(f'{name}.server("") must choose a free address, not "{server.address}"')
            addresses[server_id] = server.address
            with blaming(f"{name}.connect"):
                peer = network.connect(server_id, server.address)
            await _check_connection(f"the result of {name}.connect", peer)
    return addresses


async def _check_connection(argument: str, peer: PeerConnection) -> None:
    """Raise SettingError unless this is a PeerConnection. Closes it."""
    check_methods(argument, peer, "PeerConnection", _CONNECTION_METHODS, may_be_async=True)
    if fault := call_fault(peer.send, ("message",)):
        raise SettingError(f"{type(peer).__name__}.send {fault}")
    await _OwnConnection(peer).close()


class _NoNode:
    def receive(self, message: Message, on_reply: OnReply | None = None) -> None:
        pass

    def request(self, request: NodeRequest, on_answer: OnAnswer) -> None:
        on_answer(Answer(AnswerStatus.NOT_LEADER))


class _OwnServer:
    """A user's server, whose exceptions name its method."""

    def __init__(self, server: Server) -> None:
        self._server = server

    @property
    def address(self) -> str:
        return self._server.address

    async def start(self, handler: Handler) -> None:
        with blaming(f"{type(self._server).__name__}.start"):
            await self._server.start(handler)

    async def stop(self) -> None:
        with blaming(f"{type(self._server).__name__}.stop"):
            await self._server.stop()


class _OwnConnection:
    """Likewise a user's connection."""

    def __init__(self, connection: PeerConnection) -> None:
        self._connection = connection

    def send(self, message: Message) -> None:
        self._connection.send(message)

    async def request(self, request: NodeRequest, timeout_s: float) -> Answer:
        with blaming(f"{type(self._connection).__name__}.request"):
            return await self._connection.request(request, timeout_s)

    async def close(self) -> None:
        with blaming(f"{type(self._connection).__name__}.close"):
            await self._connection.close()

    def notify_when_gone(self, on_gone: Callable[[], None]) -> None:
        notify_when_gone(self._connection, on_gone)
