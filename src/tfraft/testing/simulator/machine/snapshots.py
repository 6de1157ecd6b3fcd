"""The simulated snapshot store of a server. Writing takes time, and a crash leaves a complete snapshot or none."""

from collections.abc import Callable, Iterator
from typing import Final

from tfraft.adapters.checksum import crc32c
from tfraft.core.base import Base, Snapshot
from tfraft.errors import CorruptSnapshot, SnapshotDoesNotFit, StorageFailed, TfRaftError
from tfraft.ports import OnRead, OnSaved, OnSnapshot
from tfraft.testing.simulator.machine.disk import KEPT_IN_A_CRASH, DiskAccess
from tfraft.testing.simulator.random_streams import Draw
from tfraft.testing.simulator.violation import Violation
from tfraft.testing.simulator.wording import snapshot_in_words

PIECE_BYTES: Final = 97
"""The size of the pieces from which snapshots are restored. A prime, so that pieces end anywhere in the format."""


class SimulatedSnapshots:
    """The SnapshotStore of a node between a start and a crash."""

    def __init__(self, access: DiskAccess, survives: Draw, is_damaged: Callable[[], bool]) -> None:
        self.disk = access.disk
        self.is_damaged = is_damaged
        """Whether a snapshot from the leader is damaged when it is complete."""
        self._access = access
        self._survives = survives
        self._finishing: list[SimulatedWriter] = []
        self._is_closed = False

    def stored(self) -> list[Base]:
        """See `PassesOverSnapshots`."""
        return [] if self.disk.snapshot is None else [self.disk.snapshot.base]

    def pass_over(self, base: Base) -> str:
        """Discard the snapshot."""
        self.disk.drop_snapshot()
        return ""

    def load(self) -> Snapshot | None:
        """The latest snapshot."""
        return self.disk.snapshot

    def create(self, base: Base) -> SimulatedWriter:
        """Start writing a snapshot."""
        return SimulatedWriter(self, base)

    def read(self, snapshot: Snapshot, offset: int, size_bytes: int, on_read: OnRead) -> None:
        """Read the data after a delay, if `snapshot` is still the latest one."""

        def read() -> None:
            data = self.disk.snapshot_data[offset : offset + size_bytes] if self.disk.snapshot == snapshot else None
            self._access.run("piece read", on_read, data)

        self.later(read)

    def pieces(self, snapshot: Snapshot) -> Iterator[bytes]:
        """The data of the latest snapshot."""
        if snapshot != self.disk.snapshot:
            raise Violation(
                "only the latest snapshot is read",
                f"{self.disk.server_id} wants {snapshot_in_words(snapshot)}, "
                f"but has {snapshot_in_words(self.disk.snapshot)}",
            )
        data = self.disk.snapshot_data
        return (data[first : first + PIECE_BYTES] for first in range(0, len(data), PIECE_BYTES))

    def crash(self) -> None:
        """Lose all unfinished snapshots. Those that were being finished may be complete."""
        self._is_closed = True
        for writer in self._finishing:
            if self._survives() < KEPT_IN_A_CRASH:
                writer.keep()

    def close(self) -> None:
        """Complete the snapshots that are being finished. The disk does not change afterwards."""
        self._is_closed = True
        for writer in self._finishing:
            writer.keep()

    # --- For the writers ---

    def later(self, work: Callable[[], None]) -> None:
        """Run `work` when the disk is ready, unless the node is gone by then."""

        loop = self._access.loop

        def run_when_ready() -> None:
            if self._is_closed:
                return
            if loop.now < self.disk.stalled_until:
                loop.call_at(self.disk.stalled_until, run_when_ready)
            else:
                work()

        loop.call_later(self._access.duration_s() * self.disk.slowness, run_when_ready)

    def failure(self) -> TfRaftError | None:
        """The error for the current operation, if any. An injected disk error occurs once, so this clears it."""
        if self.disk.lacks == "disk":
            return SnapshotDoesNotFit("the simulated disk is full")
        if not self.disk.failing:
            return None
        self.disk.failing = False
        return StorageFailed("the simulated disk failed")

    def finishes(self, writer: SimulatedWriter) -> None:
        """Record that a crash may now leave a complete snapshot of `writer`."""
        self._finishing.append(writer)

    def notify(self, writer: SimulatedWriter, kind: str, callback: Callable[..., None], outcome: object) -> None:
        """Notify the node of the end of an operation."""
        if writer in self._finishing:
            self._finishing.remove(writer)
        self._access.run(kind, callback, outcome)


class SimulatedWriter:
    """Writes a snapshot to disk."""

    def __init__(self, store: SimulatedSnapshots, base: Base) -> None:
        self._store = store
        self._base = base
        self._data = b""
        self._expected: Snapshot | None = None
        self._aborted = False

    def write(self, data: bytes, on_written: OnSaved) -> None:
        """Append `data` after a delay."""

        def written() -> None:
            error = None if self._aborted else self._store.failure()
            self._data += data
            self._store.notify(self, "piece written", on_written, error)

        self._store.later(written)

    def finish(self, expected: Snapshot | None, on_finished: OnSnapshot) -> None:
        """Make this the latest snapshot after a delay, if it matches `expected`."""

        def finished() -> None:
            error = None if self._aborted else self._store.failure()
            outcome = self.keep() if error is None else error
            kind = "snapshot finished" if expected is None else "snapshot received"
            self._store.notify(self, kind if isinstance(outcome, Snapshot) else "snapshot failed", on_finished, outcome)

        self._expected = expected
        self._store.finishes(self)
        self._store.later(finished)

    def abort(self) -> None:
        """Discard the written data, unless it is already being finished."""
        self._aborted = True

    def keep(self) -> Snapshot | TfRaftError:
        """Store the snapshot and return the latest one: this one, unless it is damaged or there is a later one."""
        disk = self._store.disk
        made = Snapshot(self._base, len(self._data), crc32c(self._data))
        if self._expected is not None and self._store.is_damaged():
            return CorruptSnapshot("the simulated snapshot is damaged")
        if self._expected is not None and made != self._expected:
            raise Violation(
                "a snapshot arrives unchanged",
                f"{disk.server_id} was sent {snapshot_in_words(self._expected)}, and has {snapshot_in_words(made)}",
            )
        if disk.snapshot is not None and disk.snapshot.base.index > self._base.index:
            return disk.snapshot
        disk.keep(made, self._data)
        return made
