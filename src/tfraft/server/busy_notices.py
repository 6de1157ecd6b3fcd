"""Sends busy notices, which tell the other servers that this node is executing a long command (see `node/busy.py`).

The node's own event loop is blocked then, so the notices come from a thread with a separate loop and connections.

The connections are opened in advance: while the node is busy, the thread seldom gets the global interpreter lock. They
always carry frames over TCP, which every server accepts, because gRPC would need the lock several times per message.

The thread also interrupts a running script to check its time limit (see `store/scripting/interrupts.py`).
"""

import asyncio
import atexit
import threading
from collections.abc import Callable
from typing import Final
from weakref import WeakKeyDictionary

from tfraft.adapters.network.links import Links
from tfraft.adapters.network.tcp.peer import TcpPeerConnection
from tfraft.adapters.network.tcp.server import TcpConnector
from tfraft.core.configuration import Configuration, ServerId
from tfraft.node.busy import BusyWatch
from tfraft.node.node import RaftNode
from tfraft.node.service.store_service import StoreService
from tfraft.support.system import node_loop
from tfraft.support.system.clocks import processor_clock

JOIN_TIMEOUT_S: Final = 2.0

Peer = tuple[ServerId, str]
"""The id and the current address of a server."""

_THREADS: Final[WeakKeyDictionary[threading.Thread, BusyWatch]] = WeakKeyDictionary()
"""The keys are weak references, so that an entry does not keep the data of a stopped node in memory."""


def _end_threads() -> None:
    """End the threads before the interpreter exits: a uvloop callback after that point crashes the process."""
    for thread, watch in list(_THREADS.items()):
        watch.is_stopped = True
        if thread.is_alive():
            thread.join(JOIN_TIMEOUT_S)


class NoticeSender:
    """Notifies the other members when `node` is busy, unless a fault injected into `links` prevents it.

    `locate` returns the current address of a server, given its id and its address in the configuration."""

    def __init__(
        self, node: RaftNode, connect: TcpConnector, locate: Callable[[ServerId, str], str], links: Links
    ) -> None:
        self._node = node
        self._scripts = StoreService.of(node.service).scripts
        self._connect = connect
        self._locate = locate
        self._links = links
        self._connections: dict[Peer, TcpPeerConnection] = {}

    def start(self) -> None:
        """Start the thread, which ends when the node stops. Call this on the event loop of the node."""
        self._node.busy.start(processor_clock())
        thread = threading.Thread(target=lambda: node_loop.run(self._run()), name="busy notices", daemon=True)
        _THREADS[thread] = self._node.busy
        atexit.unregister(_end_threads)  # So that it is registered only once.
        atexit.register(_end_threads)
        thread.start()

    async def _run(self) -> None:
        watch = self._node.busy
        raft = self._node.raft.state
        while not watch.is_stopped:
            peers = self._peers_in(raft.configuration) if watch.may_notify else set()
            await self._connect_to(peers)
            notice = watch.notice()
            if notice is not None:
                for (server, _), connection in self._connections.items():
                    if self._links.delivers_to(server):
                        connection.send(notice)
            self._scripts.runner.interrupt()
            await asyncio.sleep(watch.pause_s())
        await self._connect_to(set())

    def _peers_in(self, configuration: Configuration) -> set[Peer]:
        others = (server for server in configuration.members if server != self._node.server_id)
        return {(server, self._locate(server, configuration.address_of(server))) for server in others}

    async def _connect_to(self, peers: set[Peer]) -> None:
        """Keep a connection to each of `peers`, and close all others."""
        for peer in self._connections.keys() - peers:
            await self._connections.pop(peer).close()
        for peer in peers - self._connections.keys():
            self._connections[peer] = self._connect(*peer)
            self._connections[peer].stays_connected = True
            self._connections[peer].keep_connected()
