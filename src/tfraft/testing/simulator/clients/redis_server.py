"""The Redis port of a simulated node: the real server, without a socket.

The server includes its gateway, which combines writes and forwards requests to the leader. So the real code handles
these, and WATCH as well.
"""

import asyncio
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any, Final, cast

from tfraft.adapters.network.access.guard import Guard
from tfraft.core.configuration import ServerId
from tfraft.core.requests import Answer, AnswerStatus, ClientBatch, ClientQuery, ClientRequest, NodeRequest
from tfraft.node.applying import QueryWithCallback, ReadBatch
from tfraft.node.node import RaftNode
from tfraft.ports import OnAnswer, PeerFactory
from tfraft.resp.connection import Connection
from tfraft.resp.gateway.deadlines import request_timeouts
from tfraft.resp.gateway.gateway import NodeGateway
from tfraft.resp.limits import RespLimits
from tfraft.resp.outage import OutageWatch
from tfraft.resp.server import RespServer
from tfraft.resp.state import ServerState
from tfraft.store.state.waiters import SERVER_BYTES
from tfraft.store.transactions import split_commands
from tfraft.testing.simulator.bare_world import BareWorld
from tfraft.testing.simulator.clients.request_sender import RequestSender
from tfraft.testing.simulator.clients.stream_connection import StreamConnection
from tfraft.testing.simulator.coverage import RareState
from tfraft.testing.simulator.loops.task_loop import TaskLoop
from tfraft.testing.simulator.machine.peers import answer_within, host_at
from tfraft.testing.simulator.simulated_host import SimulatedHost

REPLY_TIMEOUT_S: Final = 15.0
"""Each request must be answered within this time if its server is running, even if the leader changes."""
FLUSH_S: Final = 0.1
ADDRESS: Final = ("simulated", 1)
AT_MOST_ONCE_KEY: Final = "at most once"
FEW_WAITING_COMMANDS: Final = 6
"""With small limits, the server stops reading from a client that has more requests waiting."""
HIGH_WATER_BYTES: Final = 40
"""A transport asks its protocol to pause when a slow reader leaves more than this unread."""

WatchRead = Callable[[bytes, OnAnswer], OnAnswer]
"""Records that a read arrives now, and returns a callback for it that also checks the answer."""


class _WatchedReads(list[QueryWithCallback]):
    """The reads of a batch, each with a check of its answer. Reads may be added after the node has got the batch."""

    def __init__(self, reads: list[QueryWithCallback], watch: WatchRead) -> None:
        super().__init__((query, watch(query, on_answer), caller) for query, on_answer, caller in reads)
        self._watch = watch

    def append(self, read: QueryWithCallback) -> None:
        query, on_answer, caller = read
        super().append((query, self._watch(query, on_answer), caller))


class CheckedNode:
    """A node whose answers are checked before the gateway receives them."""

    def __init__(self, world: BareWorld, host: SimulatedHost, node: RaftNode, loop: TaskLoop) -> None:
        self._world = world
        self._host = host
        self._node = node
        self._loop = loop

    def request(self, request: NodeRequest, on_answer: OnAnswer) -> None:
        """See `RaftNode.request`."""
        if isinstance(request, ClientRequest) and len(split_commands(request.command)) > 1:
            self._world.coverage[RareState.WRITTEN_TOGETHER] += 1

        def on_checked(answer: Answer) -> None:
            self._loop.call_in_order(on_answer, answer)

        self._world.request_checker.send_within_event(self._host, request, on_checked)

    def read(self, batch: ReadBatch) -> None:
        """See `RaftNode.read`. Only whole servers combine reads, as real ones do. Otherwise, a batch has only one."""
        if self._world.plan.has_whole_servers:
            batch.reads = _WatchedReads(batch.reads, partial(self._world.request_checker.watch_read, self._host))
            self._node.read(batch)
            return
        ((query, _, caller),) = batch.reads

        def on_checked(answer: Answer) -> None:
            if answer.status is not AnswerStatus.OK:
                batch(answer)
            for _, on_answer, _ in batch.take():
                on_answer(answer)

        self.request(ClientQuery(query, caller=caller), on_checked)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._node, name)


class ClientPeer:
    """The connection of the gateway on `source` to another server, for batches of requests.

    The request checker gets each of them, and each answer that arrives in time."""

    def __init__(self, world: BareWorld, source: ServerId, server: ServerId, address: str) -> None:
        self._world = world
        self._send: Callable[[NodeRequest, OnAnswer], None]
        if world.plan.has_whole_servers:
            self._send = StreamConnection(world, source, host_at(address)).send
        else:
            sender = RequestSender(world, f"{source} for its clients", REPLY_TIMEOUT_S)
            self._send = partial(sender.send, host_at(address))

    def send(self, message: object) -> None:
        """No effect: Raft messages use other connections."""

    async def request(self, request: NodeRequest, timeout_s: float) -> Answer:
        """See `PeerConnection`."""
        if isinstance(request, ClientBatch):
            self._world.coverage[RareState.FORWARDED] += 1
        self._world.request_checker.record_attempt(request)
        answer = await answer_within(timeout_s, partial(self._send, request))
        self._world.request_checker.check_awaited(request, answer)
        return answer

    async def close(self) -> None:
        """No effect, as there is no connection."""


class OrderedSet(dict[Connection, None]):
    """A set that is iterated in insertion order, so that runs are reproducible."""

    def add(self, connection: Connection) -> None:
        """Add a connection."""
        self[connection] = None

    def discard(self, connection: Connection) -> None:
        """Remove a connection."""
        self.pop(connection, None)


class NoSocket:
    """Replaces the listening socket."""

    def close(self) -> None:
        """No effect, as there is no socket."""

    async def wait_closed(self) -> None:
        """Returns immediately."""


class SimulatedRedisServer(RespServer):
    """The Redis server of a node between a start and a crash."""

    def __init__(self, world: BareWorld, host: SimulatedHost, node: RaftNode, loop: TaskLoop) -> None:
        plan = world.plan
        as_node = cast(RaftNode, CheckedNode(world, host, node, loop))
        connect = cast(PeerFactory, partial(ClientPeer, world, host.server_id))
        timeouts = replace(request_timeouts(node.raft.state.config), answer_wait_s=plan.answer_wait_s)
        as_asyncio = cast(asyncio.AbstractEventLoop, loop)
        self.gateway = NodeGateway(as_node, connect, timeouts, as_asyncio)
        super().__init__(*ADDRESS, self.gateway, guard=Guard(insecure=True))  # Simulated clients have no accounts.
        limits = RespLimits(at_most_once_keys=(AT_MOST_ONCE_KEY,), disconnect_on_outage=plan.disconnects_on_outage)
        if plan.has_small_limits:
            limits = replace(limits, max_waiting_commands=FEW_WAITING_COMMANDS)
        self._state = ServerState(self.gateway, limits, as_asyncio, durable=True, subscribers=self.subscribers)
        # A real server draws a random token. It goes into the log, so here it must be the same in every run.
        self._state.blocked_clients.short_run_id = f"{host.server_id}.{host.life}".rjust(SERVER_BYTES).encode()
        self._server = cast(Any, NoSocket())
        self.connections = cast(set[Connection], OrderedSet())
        self.loop = loop
        self.is_open = True
        self._stops_completely = plan.has_rare_cases
        if plan.has_whole_servers:
            self._outage_watch = OutageWatch(self._state)
            self._check_connections(self._state)
        if plan.overload is not None:  # Its timers cost time, and matter only behind slow calls.
            self._state.input_clock.start()

    def admit(self, transport: SimulatedTransport) -> asyncio.Protocol:
        """Accept a client, and return the protocol that processes its data."""
        protocol = self._new_protocol(self.state)
        protocol.connection_made(cast(asyncio.BaseTransport, transport))
        return protocol

    async def drain(self, patience_s: float) -> None:
        """Accept no more clients, and answer the requests of the current ones."""
        self.is_open = False
        await super().drain(patience_s)
        if self.connections:
            self.gateway.abort_requests()
            await self.wait_disconnected(FLUSH_S)
        if self._stops_completely:
            await self.stop()
            await self.gateway.close()


def redis_server_of(world: BareWorld, host: SimulatedHost) -> SimulatedRedisServer | None:
    """The Redis server of the node on `host`; None if it accepts no clients. Call this within an event of that node."""
    if host.redis_server is None and host.node is not None:
        loop = host.new_loop()
        host.serve(SimulatedRedisServer(world, host, host.node, loop), loop)
    return cast(SimulatedRedisServer, host.redis_server) if host.redis_server.is_open else None


class SimulatedTransport:
    """The transport of a connection. `on_data` receives the data sent by the server, and empty data at the end."""

    def __init__(self, loop: TaskLoop, on_data: Callable[[bytes], None]) -> None:
        self.protocol: asyncio.Protocol | None = None
        self._loop = loop
        self._on_data = on_data
        self._is_closing = False
        self._is_paused = False
        self._input = b""
        """What has arrived while the server does not read."""
        self._output: bytes | None = None
        """What was written while the client does not read; None while it does."""

    def receive(self, data: bytes) -> None:
        """Pass data from the client to the server, as soon as the server reads."""
        self._input += data
        if self._input and not self._is_paused and self.protocol is not None:
            data = self._input
            self._input = b""
            self.protocol.data_received(data)

    def receive_eof(self) -> bool:
        """The client closes its sending side. Returns whether the server notices that: it must be reading now."""
        if self.protocol is None or self._input or self._is_paused or self._is_closing:
            return False
        self.protocol.eof_received()
        return True

    def hold_output(self) -> None:
        """The client stops reading."""
        if self._output is None and not self._is_closing:
            self._output = b""

    def release_output(self) -> None:
        """The client reads again."""
        output = self._output
        self._output = None
        if not output:
            return
        self._on_data(output)
        if self._is_closing:
            self._end()
        elif len(output) > HIGH_WATER_BYTES and self.protocol is not None:
            self.protocol.resume_writing()

    def get_extra_info(self, name: str) -> Any:
        """The address, or a replacement for the socket."""
        return self if name == "socket" else ADDRESS

    def fileno(self) -> int:
        """The same as for a closed socket."""
        return -1

    def setsockopt(self, level: int, option: int, value: int) -> None:
        """Does nothing: options such as keepalive do not apply to a simulated connection."""

    def write(self, data: bytes) -> None:
        """Send `data` to the client."""
        if self._is_closing:
            return
        if self._output is None:
            self._on_data(data)
            return
        was_below_limit = len(self._output) <= HIGH_WATER_BYTES
        self._output += data
        if was_below_limit and len(self._output) > HIGH_WATER_BYTES and self.protocol is not None:
            self.protocol.pause_writing()

    def close(self) -> None:
        """Close the connection after all data are sent."""
        if not self._is_closing:
            self._is_closing = True
            if not self._output:
                self._end()

    def abort(self) -> None:
        """Close the connection, and discard what the client has not read."""
        if self._output or not self._is_closing:
            self._is_closing = True
            self._output = None
            self._end()

    def _end(self) -> None:
        self._on_data(b"")
        self._loop.call_in_order(self._lose)

    def _lose(self) -> None:
        if self.protocol is not None:
            self.protocol.connection_lost(None)

    def is_closing(self) -> bool:
        """Whether the connection is closed."""
        return self._is_closing

    def can_write_eof(self) -> bool:
        """Both directions are closed together."""
        return False

    def get_write_buffer_size(self) -> int:
        """The number of bytes that the client has not read."""
        return len(self._output or b"")

    def set_write_buffer_limits(self, high: int) -> None:
        """No effect: replies are too short for the real limit."""

    def pause_reading(self) -> None:
        """Hold back further data from the client."""
        self._is_paused = True

    def resume_reading(self) -> None:
        """Pass on the data from the client again."""
        self._is_paused = False
        self._loop.call_soon(self.receive, b"")
