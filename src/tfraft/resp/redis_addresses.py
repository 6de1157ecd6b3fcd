"""The addresses to advertise to Redis clients: this server's own, and those that the other servers report."""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Mapping
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.support.record import record

logger = logging.getLogger(__name__)

CACHE_S: Final = 2.0
"""Time for which the answers are cached."""
MAX_WAIT_S: Final = 0.2
"""How long a client waits for a refresh before it gets the old addresses.

With a frozen server, a refresh takes a second, and clients give up on a Sentinel after that time."""

GetAddress = Callable[[ServerId, str], Awaitable[str]]
"""Returns a server's address for Redis clients, given its id and its address for other servers.

The result is empty if the server has no such address, or does not answer."""
OnAddresses = Callable[[Mapping[ServerId, str]], None]


@record
class Advertised:
    """What CLUSTER and SENTINEL report about this server. `host` and `port` default to where it listens.

    With TLS, `host` must be in the server's certificate. `master` is the name of the leader for Sentinel clients. With
    `answers_any_name`, clients also get the leader if they ask for another name."""

    host: str = ""
    port: int = 0
    master: str = "mymaster"
    answers_any_name: bool = True
    cluster_id: str = ""
    """For INFO."""


def host_and_port(address: str) -> tuple[str, str]:
    """The two parts of `host:port`. An IPv6 host has no brackets."""
    host, _, port = address.rpartition(":")
    return host.strip("[]"), port


async def _no_address(server_id: ServerId, address: str) -> str:
    return ""


class RedisAddresses:
    """Looks up and caches the Redis addresses of the other servers. `known` has them as `host:port`, by server id."""

    def __init__(self, get_address: GetAddress = _no_address) -> None:
        self._get_address = get_address
        self.known: dict[ServerId, str] = {}
        self._fetched_at_s = float("-inf")
        self._asked: set[ServerId] = set()
        """The servers that `known` covers, whether they have answered or not."""
        self._task: asyncio.Task[None] | None = None
        self._timer: asyncio.TimerHandle | None = None
        self._waiting: list[OnAddresses] = []

    def look_up(self, servers: Mapping[ServerId, str], on_addresses: OnAddresses) -> None:
        """Ask `servers` for their Redis addresses, unless the last answers are still cached.

        `servers` maps ids to the addresses for other servers. `on_addresses` gets the result."""
        loop = asyncio.get_running_loop()
        if loop.time() - self._fetched_at_s < CACHE_S:
            on_addresses(self.known)
            return
        self._waiting.append(on_addresses)
        if self._task is None:
            self._task = loop.create_task(self._fetch(dict(servers)), name="where other Redis ports are")
        # The old answers can be used as a fallback only if they cover all servers.
        if len(self._waiting) == 1 and self._asked >= servers.keys():
            self._timer = loop.call_later(MAX_WAIT_S, self._answer_waiting)

    async def _fetch(self, servers: dict[ServerId, str]) -> None:
        answers = await asyncio.gather(*(self._ask(server, address) for server, address in servers.items()))
        self.known = {server: answer for server, answer in zip(servers, answers, strict=True) if answer}
        self._asked = set(servers)
        self._fetched_at_s = asyncio.get_running_loop().time()
        self._task = None
        self._answer_waiting()

    async def _ask(self, server: ServerId, address: str) -> str:
        try:
            answer = await self._get_address(server, address)
        except Exception:  # It would end `_fetch`, and no later lookup would start another.
            logger.exception("asking %s for its Redis address failed unexpectedly", server)
            return ""
        if answer:
            self.known[server] = answer
        return answer

    def _answer_waiting(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        waiting = self._waiting
        self._waiting = []
        for on_addresses in waiting:
            on_addresses(self.known)

    def close(self) -> None:
        """Stop asking. Waiting callbacks are not called."""
        self._waiting = []
        if self._task is not None:
            self._task.cancel()
