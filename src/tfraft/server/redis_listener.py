"""Adds a port for Redis clients to the server of a node. Both ports open and close together."""

from dataclasses import replace
from typing import Final

from tfraft.adapters.network.access.guard import NO_GUARD, Guard
from tfraft.adapters.network.access.handshake_limit import within_file_limit
from tfraft.adapters.network.request_budget import RequestBudget
from tfraft.adapters.network.wire.names import host_of
from tfraft.core.config import RaftConfig
from tfraft.core.requests import NodeRequest, PubSub
from tfraft.node.node import RaftNode
from tfraft.node.service.store_service import StoreService
from tfraft.ports import Handler, OnAnswer, PeerFactory, Server
from tfraft.resp.gateway.deadlines import request_timeouts
from tfraft.resp.gateway.gateway import NodeGateway
from tfraft.resp.gateway.pubsub_peers import answer_queries
from tfraft.resp.limits import RespLimits
from tfraft.resp.pubsub import Subscribers
from tfraft.resp.redis_addresses import Advertised, GetAddress, RedisAddresses
from tfraft.resp.script_commands import script_server
from tfraft.resp.server import RespServer
from tfraft.server.config.addresses import port_of
from tfraft.support.record import record
from tfraft.support.system.freeze import Freeze, running_loop

SLOW_PIPELINE_S: Final = 6.0
"""How long a stopping server waits for a pipeline of slow scripts. This must be less than `STOP_TIMEOUT_S`."""
FLUSH_S: Final = 0.1
"""How long to wait for the replies to aborted requests to be sent."""


@record
class RedisPort:
    """A port for Redis clients at `listen`; port 0 means any free port.

    `ask` looks up the Redis address of another node, for CLUSTER and SENTINEL. `guard` authenticates clients.
    `advertised` is how this server describes itself. The memory `budget` for large requests is shared with the port for
    servers. The port stands still while `freeze` is on."""

    listen: str
    ask: GetAddress
    guard: Guard = NO_GUARD
    advertised: Advertised = Advertised()
    limits: RespLimits = RespLimits()
    budget: RequestBudget | None = None
    freeze: Freeze | None = None


class RedisListener:
    """Wraps `server`, the node's port for peers, and adds a `port` for Redis clients.

    Requests go to the leader over `connect`, also during a leadership transfer. INFO and CONFIG report whether the
    state is `durable`."""

    def __init__(
        self, server: Server, port: RedisPort, connect: PeerFactory, config: RaftConfig, *, durable: bool
    ) -> None:
        self._server = server
        self._port = port
        self._connect = connect
        self._config = config
        self._durable = durable
        self._limits = replace(port.limits, max_clients=within_file_limit(port.limits.max_clients, divisor=2))
        self._redis_and_gateway: tuple[RespServer, NodeGateway] | None = None

    @property
    def address(self) -> str:
        """The address for peers."""
        return self._server.address

    @property
    def redis_port(self) -> int:
        """The port for Redis clients; before `start`, the configured one, which may be 0."""
        if self._redis_and_gateway is None:
            return port_of(self._port.listen)
        redis, _ = self._redis_and_gateway
        return redis.port

    @property
    def redis_address(self) -> str:
        """The address for Redis clients."""
        advertised = self._port.advertised
        host = advertised.host or host_of(self._port.listen)
        port = advertised.port or self.redis_port
        return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"

    async def start(self, handler: Handler) -> None:
        """Open both ports. Raises SettingError if one is taken; then neither is open."""
        assert isinstance(handler, RaftNode), "the Redis server needs the status of the node, too"
        freeze = self._port.freeze
        loop = running_loop(freeze)
        timeouts = request_timeouts(self._config, self._limits.reply_timeout_s)
        gateway = NodeGateway(handler, self._connect, timeouts, loop)
        redis = RespServer(
            host_of(self._port.listen),
            port_of(self._port.listen),
            gateway,
            self._limits,
            durable=self._durable,
            redis_addresses=RedisAddresses(self._port.ask),
            guard=self._port.guard,
            advertised=self._port.advertised,
            budget=self._port.budget,
            freeze=freeze,
        )
        await self._server.start(_PubSubHandler(handler, redis.subscribers))
        try:
            await redis.start()
        except BaseException:
            await self._server.stop()
            raise
        self._redis_and_gateway = redis, gateway
        handler.counters.parts.append(redis)
        StoreService.of(handler.service).scripts.connect(script_server(redis.state))

    async def drain(self, timeout_s: float) -> None:
        """See `Server`. The node must still be running, since it answers the remaining requests."""
        if self._redis_and_gateway is None:
            return
        redis, gateway = self._redis_and_gateway
        if gateway.has_slow_pipeline:
            timeout_s = max(timeout_s, SLOW_PIPELINE_S)
        await redis.drain(timeout_s)
        if redis.connections:
            gateway.abort_requests()
            await redis.wait_disconnected(FLUSH_S)

    async def stop(self) -> None:
        """Close all connections and both ports."""
        if self._redis_and_gateway is not None:
            redis, gateway = self._redis_and_gateway
            self._redis_and_gateway = None
            redis.state.blocked_clients.stop()
            # Abort before the connections close. Otherwise a command that its client retries elsewhere might run here,
            # too.
            gateway.abort_requests()
            await redis.stop()
            await gateway.close()
        await self._server.stop()


class _PubSubHandler:
    """Passes requests to `node`, except pub/sub requests of peers, which go to the local listeners."""

    def __init__(self, node: RaftNode, subscribers: Subscribers) -> None:
        self.receive = node.receive
        self._node = node
        self._subscribers = subscribers

    def request(self, request: NodeRequest, on_answer: OnAnswer) -> None:
        """See `Handler`."""
        if isinstance(request, PubSub):
            on_answer(answer_queries(self._subscribers, request))
        else:
            self._node.request(request, on_answer)
