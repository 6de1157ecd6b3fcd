"""The connections from a node to its peers: one to each, at its current address."""

import asyncio
from collections.abc import Callable, Iterator
from functools import partial
from typing import Final, get_args

from tfraft.core import early_replies
from tfraft.core.configuration import ServerId
from tfraft.core.effects import Envelope
from tfraft.core.messages import AppendEntries, InstallSnapshot, Message, Reply, address_in, sender_of
from tfraft.core.state import RaftState
from tfraft.node.peer_connections import PeerConnections
from tfraft.node.reporting.counters import HasMetrics
from tfraft.node.reporting.status import Sample
from tfraft.node.snapshotting.snapshots import send_piece
from tfraft.ports import OnReply, PeerConnection, PeerFactory, SnapshotStore, notify_when_gone
from tfraft.support.system.futures import cancel_and_wait

REPLIES = get_args(Reply)
CHECK_INTERVAL_S: Final = 2.0
"""How often to look for connections to former members and addresses, which would otherwise be dialled for ever."""


class Peers:
    """Sends messages to the peers of `raft`.

    `on_gone` is called with a server whose process seems to have ended."""

    def __init__(
        self,
        connect: PeerFactory,
        raft: RaftState,
        snapshots: SnapshotStore | None,
        time: Callable[[], float],
        on_gone: Callable[[ServerId], None],
    ) -> None:
        self._on_gone = on_gone
        self._time = time
        self._connect = connect
        self._raft = raft
        self._snapshots = snapshots
        self._connections = PeerConnections(self._open_connection)
        self.watched = [self._connections]
        """The connections that `watch` closes when they are no longer needed. The Redis port adds its own."""
        self._watch_task: asyncio.Task[None] | None = None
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
            if isinstance(message, AppendEntries):  # A call has only one reply, which must not be an early one.
                early_replies.note_round(self._raft, message)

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
        return self._connections.connection_to(server, self._address_of(server))

    def is_peer(self, server: ServerId) -> bool:
        """Whether `server` is a member, is being added or removed, or still sends us messages."""
        if server in self._raft.configuration.members or server in self._raft.progress:
            return True
        return server in self._received_at and self._time() - self._received_at[server] < CHECK_INTERVAL_S

    def samples(self) -> Iterator[Sample]:
        """The metrics of the connections."""
        for (server, address), connection in self._connections.by_address.items():
            if address == self._address_of(server) and isinstance(connection, HasMetrics):
                yield from connection.samples()

    def start(self) -> None:
        """Run `watch` in a task, until `close`."""
        self._watch_task = asyncio.create_task(self.watch(), name=f"connections of {self._raft.server_id}")

    async def watch(self) -> None:
        """Close the connections to former members and addresses, until cancelled."""
        while True:
            await asyncio.sleep(CHECK_INTERVAL_S)
            for connections in self.watched:
                await connections.close_unneeded(self._is_needed)

    def stop(self) -> None:
        """Send no more messages."""
        self._open = False

    async def close(self) -> None:
        """Close all connections."""
        await cancel_and_wait(self._watch_task)
        await self._connections.close()

    def _address_of(self, server: ServerId) -> str:
        return self._raft.address_of(server) or self._reported_addresses.get(server, "")

    def _is_needed(self, server: ServerId, address: str) -> bool:
        return self.is_peer(server) and self._raft.address_of(server) in (address, "")

    def _open_connection(self, server: ServerId, address: str) -> PeerConnection:
        connection = self._connect(server, address)
        notify_when_gone(connection, partial(self._report_gone, server, address))
        return connection

    def _report_gone(self, server: ServerId, address: str) -> None:
        # Ignore the old address of a server that has moved.
        if self._open and address == self._address_of(server):
            self._on_gone(server)

    def _send_one(self, server: ServerId, message: Message) -> None:
        if self._open:
            # The same as `self.connection_to`, with one call less for each message.
            self._connections.connection_to(server, self._address_of(server)).send(message)
