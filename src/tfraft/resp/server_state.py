"""The state that all connections of a server share."""

import asyncio
import logging
import secrets
import time
from dataclasses import field
from typing import TYPE_CHECKING

from tfraft.adapters.network.access.log_limit import LogLimit
from tfraft.record import record
from tfraft.resp.blocked_clients import BlockedClients
from tfraft.resp.gateway.gateway import Gateway
from tfraft.resp.limits import RespLimits
from tfraft.resp.pubsub import Subscribers
from tfraft.resp.redis_addresses import RedisAddresses
from tfraft.resp.statistics import Statistics
from tfraft.resp.tracking import TrackedKeys
from tfraft.security.users import Users
from tfraft.store.wait_queues import SERVER_BYTES

logger = logging.getLogger(__name__)

if TYPE_CHECKING:
    from tfraft.resp.client_state import ClientState


@record
class ClientPause:
    """A CLIENT PAUSE until `ends_at_s`, in the time of the event loop, when `timer` ends it. Meanwhile all commands of
    clients wait, or with `only_writes` those that may change data."""

    ends_at_s: float
    only_writes: bool
    timer: asyncio.TimerHandle
    blocked_ids: set[int] = field(default_factory=set)
    """The ids of the connections with waiting commands; some may be closed."""


class ServerState:
    """The gateway, limits, counters and clients of a server. `clients` has the clients by id, in the order of
    connecting."""

    __slots__ = (
        "_log_limit",
        "advertised_host",
        "blocked_clients",
        "clients",
        "durable",
        "gateway",
        "host",
        "last_id",
        "limits",
        "loop",
        "pause",
        "port",
        "redis_addresses",
        "remembered",
        "run_id",
        "started_at_s",
        "statistics",
        "subscribers",
        "tracked",
        "users",
    )

    def __init__(
        self,
        gateway: Gateway,
        limits: RespLimits,
        loop: asyncio.AbstractEventLoop,
        *,
        durable: bool,
        users: Users | None = None,
        subscribers: Subscribers | None = None,
    ) -> None:
        self.gateway = gateway
        self.limits = limits
        self.remembered: dict[str, str] = {}
        """Settings that were changed with CONFIG SET but have no effect here."""
        self.loop = loop
        self.redis_addresses = RedisAddresses()
        self.pause: ClientPause | None = None
        """The current CLIENT PAUSE, if any."""
        self.durable = durable
        """Whether the log of this node is on disk."""
        self.users = users
        """The users that may log in; None if no login is required."""
        self.statistics = Statistics()
        self.clients: dict[int, ClientState] = {}
        self.subscribers = subscribers or Subscribers()
        self.last_id = 0
        self.host = ""
        self.advertised_host = ""
        """The host that clients are given for this server: with TLS, the one in its certificate."""
        self.port = 0
        self.run_id = secrets.token_hex(20)
        self.blocked_clients = BlockedClients(gateway, loop, self.run_id[:SERVER_BYTES].encode())
        self.tracked = TrackedKeys(self)
        self.started_at_s = loop.time()
        self._log_limit = LogLimit()

    def pause_clients(self, seconds: float, *, only_writes: bool) -> None:
        """Let the commands of all clients wait. A pause that is in progress is neither shortened nor relaxed."""
        ends_at_s, before = self.loop.time() + seconds, self.pause
        if before is not None:
            ends_at_s, only_writes = max(ends_at_s, before.ends_at_s), only_writes and before.only_writes
            before.timer.cancel()
        blocked_ids = set() if before is None else before.blocked_ids
        self.pause = ClientPause(ends_at_s, only_writes, self.loop.call_at(ends_at_s, self.resume_clients), blocked_ids)

    def resume_clients(self) -> None:
        """End the pause, if there is one; waiting commands are executed soon."""
        if self.pause is not None:
            self.pause.timer.cancel()
            self.pause = None
            for client in self.clients.values():
                client.replies.on_change()

    def log_foreign_protocol(self, address: str) -> None:
        """Log that a client has spoken HTTP or TLS: a web page may have made a browser do it."""
        if self._log_limit.is_due(self.loop.time()):
            logger.warning("closed a connection from %s: it uses HTTP or TLS on the port for Redis clients", address)

    def next_id(self) -> int:
        """A new connection id, never used before by this server."""
        self.last_id += 1
        return self.last_id

    def wall_clock_us(self) -> int:
        """The current time in microseconds since 1970."""
        return time.time_ns() // 1000
