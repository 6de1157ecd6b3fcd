"""ClientPort: the address at which `tfraft.connect` reaches the cluster of `tf-raft start`.

The port belongs to no node, so it stays open whichever nodes are killed or removed. To a client it looks like a cluster
with a single server. Each request is forwarded once, to the current leader. Retries are left to the client, which must
see every unanswered attempt to report the outcome of a write correctly.
"""

import asyncio
from contextlib import AsyncExitStack
from dataclasses import replace
from functools import cached_property
from secrets import token_hex
from typing import TYPE_CHECKING, Final, Self

from tfraft.adapters.network.listening import listen
from tfraft.adapters.network.wire.identity import Identity, LeaderInfo
from tfraft.client.retry import NO_ANSWER, answered_anywhere, is_read
from tfraft.clusters.cluster import NodeState
from tfraft.clusters.local.managed_cluster import ManagedCluster
from tfraft.clusters.local.own_client import ManualClient
from tfraft.clusters.local.ports import HOST, Ports
from tfraft.core.configuration import Configuration, ServerId
from tfraft.core.messages import Message
from tfraft.core.requests import Answer, AnswerStatus, NodeRequest
from tfraft.ports import OnAnswer, OnReply
from tfraft.support.system.futures import cancel_and_wait

if TYPE_CHECKING:
    from tfraft.adapters.network.tcp.sessions import ProtocolDetector, ServerContext

DEFAULT_PORT: Final = 7200
"""Above the ports of the manual's permanent servers, whose clients must not reach a temporary cluster by accident."""
FORWARD_TIMEOUT_S: Final = 600.0
"""Only frees requests that are never answered. Clients have their own timeouts."""
MAX_HANDSHAKES: Final = 1000


class ClientPort:
    """Listens on loopback while it is entered; `cluster` must be running. Port 0 is the first free one from 7200 on.

    Entering raises SettingError if another `port` was chosen, and is in use. With `insecure`, other accounts of this
    machine may connect."""

    def __init__(self, cluster: ManagedCluster, port: int = 0, *, insecure: bool = False) -> None:
        self.address = ""
        self._cluster = cluster
        self._port = port
        self._insecure = insecure
        self._connections: "set[ProtocolDetector]" = set()
        self._requests: set[asyncio.Task[None]] = set()
        self._stack = AsyncExitStack()

    async def __aenter__(self) -> Self:
        async with AsyncExitStack() as stack:
            port = self._port
            if not port:
                ports = Ports()
                stack.callback(ports.release_all)
                assigned, _ = ports.assign({"clients": DEFAULT_PORT})
                port = assigned["clients"]
            self.address = f"{HOST}:{port}"
            listener, _ = await listen(self._accept, HOST, port)
            stack.push_async_callback(self._disconnect)
            stack.callback(listener.close)
            self._stack = stack.pop_all()
        return self

    async def __aexit__(self, *error: object) -> None:
        await self._stack.aclose()

    async def _disconnect(self) -> None:
        for connection in list(self._connections):
            connection.abort()
        await cancel_and_wait(*self._requests)

    def _accept(self) -> asyncio.Protocol:
        # Imported only for the first client, as in `_context`: protobuf would add 40 ms to each start.
        from tfraft.adapters.network.tcp.sessions import ProtocolDetector

        connection = ProtocolDetector(
            self._context, on_grpc=lambda detector, _: detector.abort(), on_lost=self._connections.discard
        )
        self._connections.add(connection)
        return connection

    @cached_property
    def _context(self) -> "ServerContext":
        from tfraft.adapters.network.access.guard import Guard
        from tfraft.adapters.network.access.handshake_limit import HandshakeLimit
        from tfraft.adapters.network.reply_budget import ReplyBudget
        from tfraft.adapters.network.request_budget import RequestBudget
        from tfraft.adapters.network.tcp.announcements import Announcements
        from tfraft.adapters.network.tcp.sessions import ServerContext

        # The id keeps out the clients of an earlier cluster at this port, whose session ids may be in use again.
        identity = Identity(self._cluster.recorded_id or token_hex(16), self.address)
        identity.leader_info = lambda: LeaderInfo(self.address, Configuration.of({self.address: self.address}))
        return ServerContext(
            handler=self,
            identity=identity,
            guard=Guard(insecure=self._insecure),
            handshake_limit=HandshakeLimit(MAX_HANDSHAKES),
            has_slot_for_client=lambda: True,
            announcements=Announcements(identity.identification),
            budget=RequestBudget(),
            reply_budget=ReplyBudget(),
            is_client_port=True,
        )

    def receive(self, message: Message, on_reply: OnReply | None = None) -> None:
        """Drop a message of Raft: this port is not a node."""

    def request(self, request: NodeRequest, on_answer: OnAnswer) -> None:
        """Forward the request of a client."""
        task = asyncio.create_task(self._forward(request, on_answer), name="request at the client port")
        self._requests.add(task)
        task.add_done_callback(self._requests.discard)

    async def _forward(self, request: NodeRequest, on_answer: OnAnswer) -> None:
        client = self._cluster.client
        if isinstance(client, ManualClient) and (refusal := await client.refusal_of(request)):
            on_answer(refusal)
            return
        server_id = self._node_for(request)
        if server_id is None:
            on_answer(NO_ANSWER)
            return
        answer = await client.ask_once(server_id, request, FORWARD_TIMEOUT_S)
        if answer.status is AnswerStatus.TIMEOUT and is_read(request):
            answer = NO_ANSWER  # After two timeouts, the client would not send this read to its only server again.
        on_answer(_without_hints(answer))

    def _node_for(self, request: NodeRequest) -> ServerId | None:
        """The leader. Without one, another node if that may answer the request; otherwise None."""
        running = [member.server_id for member in self._cluster.members if member.state is NodeState.RUNNING]
        if self._cluster.leader is not None:
            leader_id, _ = self._cluster.leader
            if leader_id in running:
                return leader_id
        return running[0] if running and answered_anywhere(request) else None


def _without_hints(answer: Answer) -> Answer:
    """`answer` without the leader's id and address, which would lead the client away from this port."""
    answers = tuple(_without_hints(part) for part in answer.answers)
    return replace(answer, leader_hint="", leader_address="", answers=answers)
