"""Helpers for tests of snapshots: a synchronous store, a state machine with pieces, and leaders that take a
snapshot."""

from collections.abc import Iterable, Iterator

from tests.support.node_lab import CONFIG, Lab, ManualSnapshotStore, ManualWriter
from tfraft.adapters.state.memory import MemorySnapshotStore
from tfraft.core.config import RaftConfig
from tfraft.core.requests import ClientQuery, ClientRequest
from tfraft.node.settings import NodeSettings
from tfraft.ports import SnapshotStore
from tfraft.store import codec

SET = ClientRequest(codec.encode([b"SET", b"k", b"v"]))
GET = ClientQuery(codec.encode([b"GET", b"k"]))
EVERY_3 = NodeSettings(snapshot_log_entries=3)


def in_memory() -> MemorySnapshotStore:
    """A loaded snapshot store that completes every operation immediately."""
    store = MemorySnapshotStore()
    store.load()
    return store


class ThreePieceMachine:
    """A state machine whose snapshot has three pieces, and which counts the pieces read."""

    def __init__(self) -> None:
        self.given = 0

    def apply(self, command: bytes) -> bytes:
        return b"+OK\r\n"

    def query(self, query: bytes) -> bytes:
        return b""

    def snapshot(self) -> Iterator[bytes]:
        for piece in (b"x", b"y", b"z"):
            self.given += 1
            yield piece

    def restore(self, pieces: Iterable[bytes]) -> None:
        raise AssertionError("nobody restores this")


def due(snapshots: SnapshotStore, config: RaftConfig = CONFIG) -> Lab:
    """A leader that has just applied its third entry, after which it takes a snapshot."""
    lab = Lab(snapshots=snapshots, settings=EVERY_3, config=config).lead()
    lab.ask(SET)
    lab.ask(SET)
    lab.commit(2)
    lab.commit(3)
    return lab


def started() -> tuple[Lab, ManualSnapshotStore]:
    """A leader that is writing its first snapshot, up to index 3, without recorded messages and events."""
    snapshots = ManualSnapshotStore()
    lab = due(snapshots)
    lab.take_sent()
    lab.events.clear()
    return lab, snapshots


def write_pieces(lab: Lab, writer: ManualWriter) -> None:
    """Complete the writes of all pieces, but not `finish`."""
    while not writer.is_finishing:
        writer.written()
        lab.loop.run()


def finish(lab: Lab, store: ManualSnapshotStore) -> None:
    """Complete the latest snapshot."""
    writer = store.writers[-1]
    write_pieces(lab, writer)
    writer.finished()
    lab.loop.run()
