"""Connections to the other servers, one for each address."""

from tfraft.core.configuration import ServerId
from tfraft.ports import PeerConnection, PeerFactory


class PeerConnections:
    """Keeps the connections open until `close`, since a former leader may become leader again."""

    def __init__(self, connect: PeerFactory) -> None:
        self._connect = connect
        self._peers: dict[tuple[ServerId, str], PeerConnection] = {}

    def connection_to(self, server_id: ServerId, address: str) -> PeerConnection:
        """The connection to the server `server_id` at `address`."""
        key = (server_id, address)
        if key not in self._peers:
            self._peers[key] = self._connect(server_id, address)
        return self._peers[key]

    async def close(self) -> None:
        """Close all connections. The outcome of requests in flight is unknown."""
        peers = list(self._peers.values())
        self._peers = {}
        for peer in peers:
            await peer.close()
