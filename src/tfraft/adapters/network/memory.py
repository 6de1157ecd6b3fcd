"""A network within one process. Messages are passed by reference, in the next iteration of the event loop.

    network = MemoryNetwork()
    server = MemoryServer()
    network.add("n1", server)
    node = await RaftNode.create("n1", server, state, network.connect, leader=True)
    peer = network.peer("n1")

An address is the name under which a server was added. The event loop only needs `call_soon`, `call_at`, `time` and
`create_future`, so this also runs in virtual time.
"""

import asyncio
from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from typing import Final

from tfraft.adapters.network.hints import NETWORK_HINTS, Hinting, MissingStaticMethod
from tfraft.core.configuration import ServerId
from tfraft.core.messages import Message
from tfraft.core.requests import Answer, AnswerStatus, MembershipChange, NodeRequest
from tfraft.errors import SettingError
from tfraft.ports import Handler, PeerConnection
from tfraft.support.system.futures import settle

MAX_WAITING_MESSAGES: Final = 16_384
"""Maximum number of messages queued for one server until the next iteration; further ones are dropped."""

_NOT_DELIVERED = Answer(AnswerStatus.NOT_LEADER)
_UNKNOWN = Answer(AnswerStatus.TIMEOUT)


def _not_running(address: str, request: NodeRequest) -> Answer:
    """Reads and writes get no reason: their client tries other servers, and then reports on all of them."""
    if isinstance(request, MembershipChange):
        return Answer(AnswerStatus.NOT_LEADER, reason=f"no node runs at {address!r} in this network")
    return _NOT_DELIVERED


def _with_leader_address(answer: Answer) -> Answer:
    """A leader that was added without an address is reached by its id. Clients follow only hints with an address."""
    if answer.leader_hint and not answer.leader_address:
        return replace(answer, leader_address=answer.leader_hint)
    return answer


class MemoryServer(Hinting):
    """The Server of a node in this process; `MemoryNetwork.add` sets its address."""

    def __init__(self) -> None:
        self._address = ""
        self._handler: Handler | None = None
        self._messages: list[Message] = []
        self._pending: set[asyncio.Future[Answer]] = set()

    @property
    def address(self) -> str:
        """The name in the network; empty before it was added."""
        return self._address

    @property
    def running(self) -> bool:
        """Whether it is started."""
        return self._handler is not None

    async def start(self, handler: Handler) -> None:
        """Pass everything that arrives to `handler` from now on. Raises `SettingError` if it has no address yet."""
        if not self._address:
            raise SettingError(
                "a MemoryServer must be added to a MemoryNetwork before it starts: write network.add(server_id, server)"
            )
        assert not self.running, "the server is already running"
        self._handler = handler

    async def stop(self) -> None:
        """Accept no further messages; open requests end with an unknown outcome."""
        self._handler = None
        self._messages = []
        for answer in tuple(self._pending):
            settle(answer, _UNKNOWN)

    def set_address(self, name: str) -> None:
        """Set the address; called by `MemoryNetwork.add`."""
        self._address = name

    def post(self, message: Message) -> None:
        """Queue `message` for the handler, which gets all queued messages in the next iteration of the loop."""
        if self._handler is None or len(self._messages) >= MAX_WAITING_MESSAGES:
            return
        if not self._messages:
            asyncio.get_running_loop().call_soon(self._deliver)
        self._messages.append(message)

    def ask(self, request: NodeRequest, answer: asyncio.Future[Answer]) -> None:
        """Pass `request` to the handler now; `answer` gets the result, or NOT_LEADER if the server does not run."""
        if answer.done():
            return
        if self._handler is None:
            settle(answer, _not_running(self._address, request))
            return
        self._pending.add(answer)
        answer.add_done_callback(self._pending.discard)
        self._handler.request(request, partial(settle, answer))

    def _deliver(self) -> None:
        messages = self._messages
        self._messages = []
        for message in messages:
            if self._handler is None:  # The server was stopped by one of the messages.
                return
            self._handler.receive(message)


class MemoryNetwork(Hinting):
    """Connects the servers that are added to it. Several networks in one process are independent."""

    _hints = NETWORK_HINTS
    get_network = MissingStaticMethod()
    getNetwork = MissingStaticMethod()

    def __init__(self) -> None:
        self._servers: dict[str, MemoryServer] = {}

    def add(self, name: str, server: MemoryServer) -> None:
        """Set the address of `server` to `name`, replacing a stopped server.

        Raises `SettingError` if a running server has this name."""
        if name in self._servers and self._servers[name].running:
            raise SettingError(f"{name} already runs in this network")
        self._servers[name] = server
        server.set_address(name)

    def connect(self, server_id: ServerId, address: str = "") -> PeerConnection:
        """A connection to the server at `address`; if that is empty, to the server named `server_id`."""
        return _MemoryConnection(self._servers, address or server_id)

    def peer(self, server_id: ServerId) -> PeerConnection:
        """A connection to the server named `server_id`, which can be added later."""
        return self.connect(server_id, "")


class _MemoryConnection(Hinting):
    """A connection that looks up the server named `address` for each message."""

    def __init__(self, servers: Mapping[str, MemoryServer], address: str) -> None:
        self._servers = servers
        self._address = address
        self._pending: set[asyncio.Future[Answer]] = set()
        self._closed = False

    def send(self, message: Message) -> None:
        server = self._servers.get(self._address)
        if server is not None and not self._closed:
            server.post(message)

    async def request(self, request: NodeRequest, timeout_s: float) -> Answer:
        if not isinstance(request, NodeRequest):
            raise SettingError(f'expected a request such as AddServer("n4"), not {request!r}')
        server = self._servers.get(self._address)
        if self._closed:
            return _NOT_DELIVERED
        if server is None:
            return _not_running(self._address, request)
        loop = asyncio.get_running_loop()
        answer: asyncio.Future[Answer] = loop.create_future()
        self._pending.add(answer)
        loop.call_soon(server.ask, request, answer)
        deadline = loop.call_at(loop.time() + timeout_s, settle, answer, _UNKNOWN)
        try:
            return _with_leader_address(await answer)
        finally:
            deadline.cancel()
            self._pending.discard(answer)

    async def close(self) -> None:
        self._closed = True
        for answer in tuple(self._pending):
            settle(answer, _UNKNOWN)
