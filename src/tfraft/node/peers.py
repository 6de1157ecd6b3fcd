"""The connections from a node to its peers: one to each, at its current address."""

from collections.abc import Callable, Iterator
from functools import partial
from typing import NamedTuple, get_args

from tfraft.core.configuration import ServerId
from tfraft.core.effects import Envelope
from tfraft.core.messages import InstallSnapshot, Message, Reply, address_in, sender_of
from tfraft.node.reporting.counters import HasMetrics, Sample
from tfraft.node.snapshotting.snapshots import send_piece
from tfraft.ports import OnReply, PeerConnection, PeerFactory, SnapshotStore, notify_when_gone

REPLIES = get_args(Reply)


class _AddressedConnection(NamedTuple):
    address: str
    connection: PeerConnection


class Peers:
    """Sends messages to peers. `address_of` returns the address from the configuration; empty if unknown.

    `on_gone` is called with a server whose process seems to have ended."""

    def __init__(
        self,
        connect: PeerFactory,
        address_of: Callable[[ServerId], str],
        snapshots: SnapshotStore | None,
        time: Callable[[], float],
        on_gone: Callable[[ServerId], None],
    ) -> None:
        self._on_gone = on_gone
        self._time = time
        self._connect = connect
        self._address_of = address_of
        self._snapshots = snapshots
        self._peers: dict[ServerId, _AddressedConnection] = {}
        self._replaced_connections: list[PeerConnection] = []
        self._reported_addresses: dict[ServerId, str] = {}
        self._reply_callbacks: dict[ServerId, OnReply] = {}
        self._received_at: dict[ServerId, float] = {}
        self._open = True

    def received(self, message: Message, on_reply: OnReply | None, now: float) -> None:
        """Record the time, the sender's address, and the callback if the sender waits for the reply to a unary call."""
        sender = sender_of(message)
        self._received_at[sender] = now
        if type(message) not in REPLIES and (address := address_in(message)):
            self._reported_addresses[sender] = address
        if on_reply is not None:
            self._reply_callbacks[sender] = on_reply

    def heard_s(self) -> dict[ServerId, float]:
        """Seconds since the last message of any kind from each server."""
        now = self._time()
        return {server: now - at for server, at in self._received_at.items()}

    def send(self, envelopes: list[Envelope]) -> None:
        """Send each message to its server. Pieces of a snapshot are sent after their data have been read."""
        for server, message in envelopes:
            if server in self._reply_callbacks and isinstance(message, REPLIES):
                on_reply = self._reply_callbacks.pop(server)
                on_reply(message)
            elif type(message) is InstallSnapshot:
                assert self._snapshots is not None, "a log is compacted only where snapshots are kept"
                send_piece(self._snapshots, message, partial(self._send_one, server))
            else:
                self._send_one(server, message)

    def connection_to(self, server: ServerId) -> PeerConnection:
        """The connection to the address in the configuration, or else to the address that the server has reported."""
        address = self._address_of(server) or self._reported_addresses.get(server, "")
        known = self._peers.get(server)
        if known is not None:
            if known.address == address:
                return known.connection
            self._replaced_connections.append(known.connection)
        connection = self._connect(server, address)
        self._peers[server] = _AddressedConnection(address, connection)
        notify_when_gone(connection, partial(self._report_gone, server, address))
        return connection

    def samples(self) -> Iterator[Sample]:
        """The metrics of the connections."""
        for _, peer in self._peers.values():
            if isinstance(peer, HasMetrics):
                yield from peer.samples()

    def stop(self) -> None:
        """Send no more messages."""
        self._open = False

    async def close(self) -> None:
        """Close all connections."""
        current = [peer.connection for peer in self._peers.values()]
        for connection in self._replaced_connections + current:
            await connection.close()

    def _report_gone(self, server: ServerId, address: str) -> None:
        # Ignore the old address of a server that has moved.
        if self._open and self._peers[server].address == address:
            self._on_gone(server)

    def _send_one(self, server: ServerId, message: Message) -> None:
        if self._open:
            self.connection_to(server).send(message)
