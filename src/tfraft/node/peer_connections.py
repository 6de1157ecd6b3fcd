"""Connections to the other servers, one for each address."""

from collections.abc import Callable

from tfraft.core.configuration import ServerId
from tfraft.ports import PeerConnection, PeerFactory


class PeerConnections:
    """Opens each connection at its first use. `by_address` has them by server and address."""

    def __init__(self, connect: PeerFactory) -> None:
        self._connect = connect
        self.by_address: dict[tuple[ServerId, str], PeerConnection] = {}
        self._unneeded: set[tuple[ServerId, str]] = set()

    def connection_to(self, server_id: ServerId, address: str) -> PeerConnection:
        """The connection to the server `server_id` at `address`."""
        connection = self.by_address.get((server_id, address))
        if connection is None:
            connection = self._connect(server_id, address)
            self.by_address[server_id, address] = connection
        return connection

    async def close_unneeded(self, is_needed: Callable[[ServerId, str], bool]) -> None:
        """Close the connections that were not needed at the previous call either, so that requests could end."""
        previous = self._unneeded
        self._unneeded = {key for key in self.by_address if not is_needed(*key)}
        for key in sorted(self._unneeded & previous):
            if key in self.by_address:
                await self.by_address.pop(key).close()

    async def close(self) -> None:
        """Close all connections. The outcome of requests in flight is unknown."""
        peers = list(self.by_address.values())
        self.by_address = {}
        for peer in peers:
            await peer.close()
