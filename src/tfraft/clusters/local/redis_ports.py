"""Reserves consecutive ports at which Redis clients reach the local nodes, for as long as the cluster runs."""

from collections.abc import Iterable
from typing import Final

from tfraft.clusters.local.ports import HOST, LAST_PORT, Ports
from tfraft.core.configuration import ServerId
from tfraft.errors import SettingError
from tfraft.support.system.sockets import user_of

FIRST_REDIS_PORT: Final = 7379
"""The default port of n1, unless it is taken; those of n2, n3 and so on follow."""

ANY_REDIS_PORT: Final = 0
"""Stands for `FIRST_REDIS_PORT`, or the next free port."""


class RedisPorts:
    """Assigns a port to each node, starting with `first`; no ports if that is None.

    If the user has chosen `first`, a port that is taken is an error."""

    def __init__(self, first: int | None) -> None:
        self._first = first
        self._ports = Ports()
        self._assigned: dict[ServerId, int] = {}

    def assign_addresses(self, servers: Iterable[ServerId]) -> None:
        """Assign ports to these servers. Raises SettingError if a chosen port is taken, or none is left."""
        if self._first is None:
            return
        if self._assigned:
            first = max(self._assigned.values()) + 1
        elif self._first == ANY_REDIS_PORT:
            first = FIRST_REDIS_PORT
        else:
            first = self._first
        requested = dict(zip(servers, range(first, LAST_PORT + 1), strict=False))
        assigned, _ = self._ports.assign(requested)
        self._assigned.update(assigned)
        if self._first == ANY_REDIS_PORT:
            return
        for server, port in requested.items():
            if assigned[server] != port:
                user = user_of(port)
                by = f" by {user}" if user else ""
                raise SettingError(f"port {port}, which {server} needs for Redis clients, is in use{by}")

    def address(self, server: ServerId) -> str:
        """The address of this node for Redis clients; empty if it has none."""
        return f"{HOST}:{self._assigned[server]}" if server in self._assigned else ""

    def forget(self, server: ServerId) -> None:
        """Release the port of a node that has been removed."""
        if self._assigned.pop(server, None) is not None:
            self._ports.release(server)

    def release_all(self) -> None:
        """Release all ports."""
        self._assigned.clear()
        self._ports.release_all()
