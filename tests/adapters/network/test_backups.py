"""A backup is transferred from a node over gRPC completely, or fails."""

import asyncio
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import aclosing, asynccontextmanager

import pytest

from tests.adapters.network.admin_lab import Node, administered
from tests.support.recorder import Recorder, eventually
from tfraft.adapters.checksum import crc32c
from tfraft.adapters.network.grpc.admin import AdminServer
from tfraft.adapters.network.grpc.admin_client import AdminClient
from tfraft.adapters.network.grpc.server import GrpcServer
from tfraft.adapters.network.links import Links
from tfraft.core.base import Base, Snapshot
from tfraft.core.configuration import Configuration
from tfraft.errors import CorruptSnapshot, TfRaftError, Unavailable
from tfraft.ports import OnSnapshot

BASE = Base(7, 2, Configuration.of({"n1": "h:1", "ñ2": "h:2"}, ["n3"], removed=["n0"]), 3)
PIECES = [b"x" * 1_000_000, b"y", bytes(range(256))]
SNAPSHOT = Snapshot(BASE, sum(map(len, PIECES)), crc32c(b"".join(PIECES)))


class NodeWithSnapshot(Node):
    """A node that returns its snapshot immediately, or never if it is None."""

    def __init__(
        self,
        snapshot: Snapshot | TfRaftError | None = SNAPSHOT,
        pieces: Callable[[], Iterator[bytes]] = lambda: iter(PIECES),
    ) -> None:
        super().__init__()
        self.snapshot = snapshot
        self.pieces = pieces
        self.waiting: list[OnSnapshot] = []

    def take_snapshot(self, on_taken: OnSnapshot) -> None:
        if self.snapshot is None:
            self.waiting.append(on_taken)
        else:
            on_taken(self.snapshot)

    def read_snapshot(self, snapshot: Snapshot) -> Iterator[bytes]:
        assert snapshot == self.snapshot
        return self.pieces()


@asynccontextmanager
async def client_of(node: Node | None) -> AsyncIterator[AdminClient]:
    admin = AdminServer(Links())
    if node is not None:
        admin.attach(node)
    async with administered(admin) as client:
        yield client


async def all_parts(client: AdminClient, patience_s: float = 30.0) -> list[Snapshot | bytes]:
    async with aclosing(client.backup(patience_s)) as parts:
        return [part async for part in parts]


async def test_backup_sends_the_snapshot_header_before_its_data() -> None:
    async with client_of(NodeWithSnapshot()) as client:
        snapshot, *pieces = await all_parts(client)
        assert snapshot == SNAPSHOT
        assert b"".join(piece for piece in pieces if isinstance(piece, bytes)) == b"".join(PIECES)


async def test_backup_of_an_empty_snapshot_is_received() -> None:
    empty = Snapshot(BASE, 0, 0)
    async with client_of(NodeWithSnapshot(snapshot=empty, pieces=lambda: iter([]))) as client:
        assert await all_parts(client) == [empty]


def unreadable() -> Iterator[bytes]:
    yield PIECES[0]
    raise CorruptSnapshot("the disk is bad")


@pytest.mark.parametrize(
    ("node", "told"),
    [
        (None, "it is still loading"),
        (NodeWithSnapshot(snapshot=Unavailable("n1 has no leader")), "n1 has no leader"),
        (NodeWithSnapshot(pieces=unreadable), "the snapshot of the node cannot be read: the disk is bad"),
        (NodeWithSnapshot(pieces=lambda: iter(PIECES[:2])), "received 1,000,001 of 1,000,257 bytes"),
        (NodeWithSnapshot(pieces=lambda: iter([*PIECES[:2], bytes(256)])), "the snapshot is damaged"),
        (NodeWithSnapshot(pieces=lambda: iter([*PIECES, b"z"])), "received 1,000,258 of 1,000,257 bytes"),
    ],
)
async def test_incomplete_backup_is_reported_as_unavailable(node: Node | None, told: str) -> None:
    async with client_of(node) as client:
        with pytest.raises(Unavailable, match=told):
            await all_parts(client)


async def test_backup_times_out_if_the_node_sends_nothing() -> None:
    async with client_of(NodeWithSnapshot(snapshot=None)) as client:
        with pytest.raises(Unavailable, match=r"no data received for 0\.1 s"):
            await all_parts(client, patience_s=0.1)


async def test_backup_fails_if_the_node_stops_meanwhile() -> None:
    admin, node = AdminServer(Links()), NodeWithSnapshot(snapshot=None)
    admin.attach(node)
    server = GrpcServer(admin=admin)
    await server.start(Recorder())
    client = AdminClient(server.address)
    waiting = asyncio.create_task(all_parts(client))
    await eventually(lambda: node.waiting)
    await server.stop()
    with pytest.raises(Unavailable):
        await waiting
    await client.close()


async def test_cancelled_backup_closes_the_snapshot() -> None:
    """It must neither be read to its end nor stay open."""
    closed: list[bool] = []

    def endless() -> Iterator[bytes]:
        try:
            while True:
                yield PIECES[0]
        finally:
            closed.append(True)

    async with client_of(NodeWithSnapshot(pieces=endless)) as client:
        async with aclosing(client.backup()) as parts:
            assert await anext(parts) == SNAPSHOT
            assert await anext(parts) == PIECES[0]
        await eventually(lambda: closed)
