"""Runs the real write-ahead log and snapshot store of a server on virtual files, instead of simulated ones.

The simulated disk is updated as soon as an operation on the files succeeds, so that the checks can use it. When a node
starts, the files must contain the same state, possibly with some of the operations that were in progress.
"""

from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

from tfraft.adapters.state.snapshots import FileSnapshotStore, FileSnapshotWriter
from tfraft.adapters.state.wal.manager import WalStateManager
from tfraft.adapters.state.wal.segments_on_disk import METADATA_NAME
from tfraft.adapters.state.worker import TaskRunner
from tfraft.core.base import Base, Snapshot
from tfraft.core.configuration import ServerId
from tfraft.core.effects import Save, Saved
from tfraft.errors import CorruptState, TfRaftError
from tfraft.ports import OnRead, OnSaved, OnSnapshot
from tfraft.testing.simulator.machine.disk import DiskAccess
from tfraft.testing.simulator.machine.file_workers import ImmediateWorker, VirtualWorker
from tfraft.testing.simulator.machine.vfs import CrashMode, VirtualFiles
from tfraft.testing.simulator.random_streams import Draw, pick
from tfraft.testing.simulator.violation import Violation
from tfraft.testing.simulator.wording import snapshot_in_words

DIRECTORY: Final = Path("/server")
SEGMENT_BYTES: Final = 4096
"""Small, so that a log has many segments within a minute."""
LOG_ID: Final = b"the mark"


@dataclass(slots=True)
class Device:
    """The files of a server, and the operations on them that are not confirmed. Outlives the node, like a disk."""

    files: VirtualFiles = field(default_factory=VirtualFiles)
    under_way: deque[Save | Base] = field(default_factory=deque)
    """Saves, and bases for trimming, in order of arrival. After a crash, the log contains a prefix of these."""
    finishing: list[Base] = field(default_factory=list)
    """The bases of snapshots that may be complete."""
    is_damaged: bool = False
    """Whether the log was damaged, and has not been read since."""

    def found(self, server: ServerId, founding: Save) -> None:
        """Write the initial state to the log of a new server."""
        log = log_on(server, self.files, ImmediateWorker())
        log.load()
        log.save(founding, lambda error: None)
        log.close()

    def damage(self, segments: bool) -> None:
        """Delete a segment of the log, or flip a bit in the metadata. A crash alone can cause neither kind of
        damage."""
        names = [name for name in self.files.names(DIRECTORY) if name.endswith(".wal")]
        # While the log is being trimmed, the first segment may no longer be needed.
        if segments and not any(isinstance(work, Base) for work in self.under_way):
            self.files.lose(DIRECTORY / names[0])
        else:
            self.files.flip(DIRECTORY / METADATA_NAME, 20, 3)
        self.is_damaged = True


def log_on(server: ServerId, files: VirtualFiles, worker: TaskRunner) -> WalStateManager:
    """The real log of a server."""
    return WalStateManager(server, DIRECTORY, segment_size_bytes=SEGMENT_BYTES, mark=LOG_ID, files=files, worker=worker)


class RealState:
    """The StateManager of a node between a start and a crash, using the real write-ahead log."""

    def __init__(self, access: DiskAccess, device: Device, draw: Draw) -> None:
        self.aside: Path | None = None
        """The directory to which a damaged log was moved."""
        self._disk = access.disk
        self._device = device
        self._loop = access.loop
        self._draw = draw
        self._worker = VirtualWorker(access, device.files, self._record_result)
        self._log = log_on(access.disk.server_id, device.files, self._worker)

    @property
    def syncs(self) -> int:
        """See `CountsSyncs`."""
        return self._disk.syncs_at(self._loop.now)

    @property
    def trims(self) -> bool:
        """Whether a trim of the log is in progress."""
        return any(isinstance(work, Base) for work in self._device.under_way)

    def load(self) -> Saved | None:
        """The state in the files, which must include everything confirmed."""
        disk = self._disk
        device = self._device
        try:
            saved = self._log.load()
        except CorruptState:
            if not device.is_damaged:
                raise
            self.aside = self._log.set_aside()
            saved = self._log.load()
            assert saved is not None, "a log that was set aside is recorded"
            # Only the term survives.
            disk.current_term = saved.current_term
            device.is_damaged = False
        while disk.read() != saved:
            if not device.under_way:
                raise Violation(
                    "a log returns everything that it has stored",
                    f"{disk.server_id} finds {saved}, and has acknowledged {disk.read()}",
                )
            disk.take(device.under_way.popleft())
        device.under_way.clear()
        return saved

    def save(self, save: Save, on_saved: OnSaved) -> None:
        """Make `save` durable after a delay, or fail."""
        assert not any(isinstance(work, Save) for work in self._device.under_way), "two saves at once"
        self._device.under_way.append(save)
        self._worker.kind = "saved"
        self._log.save(save, on_saved)

    def wait(self) -> None:
        """No effect: virtual time does not advance during a call."""

    def trim(self, base: Base, on_trimmed: OnSaved) -> None:
        """Remove the log up to `base` after a delay, or fail."""
        self._device.under_way.append(base)
        self._worker.kind = "trimmed"
        self._log.trim(base, on_trimmed)

    def _record_result(self, kind: str, error: TfRaftError | None) -> str:
        """Apply a finished operation to the simulated disk, and return the kind of event for the node."""
        if error is not None:
            return "failed"
        self._disk.take(self._device.under_way.popleft())
        return kind

    def repaired(self) -> None:
        """Record that the lost data are restored."""
        self._log.repaired()
        self._disk.repairing = False

    def crash(self) -> None:
        """Interrupt the operations in progress, with or without a power failure."""
        self._worker.crash(self._draw)
        self._device.files.crash(pick(self._draw, list(CrashMode)), self._draw)

    def close(self) -> None:
        """Complete the operations in progress. The files do not change afterwards."""
        self._log.close()


class RealSnapshots:
    """The SnapshotStore of a node between a start and a crash, with files next to the log of `state`."""

    def __init__(
        self, access: DiskAccess, device: Device, draw: Draw, is_damaged: Callable[[], bool], state: RealState
    ) -> None:
        self.disk = access.disk
        self.device = device
        self.worker = VirtualWorker(access, device.files, self._record_result)
        self.is_damaged = is_damaged
        """Whether a snapshot from the leader is damaged when it is complete."""
        self._draw = draw
        self._state = state
        self._store = FileSnapshotStore(DIRECTORY, files=device.files, worker=self.worker)

    def stored(self) -> list[Base]:
        """See `PassesOverSnapshots`."""
        return self._store.stored()

    def pass_over(self, base: Base) -> str:
        """Rename the file. `load` may then find an earlier snapshot, whose deletion the crash has prevented."""
        place = self._store.pass_over(base)
        if self.disk.snapshot is not None and self.disk.snapshot.base == base:
            self.disk.drop_snapshot()
            self.device.finishing += self._store.stored()
        return place

    def load(self) -> Snapshot | None:
        """The latest snapshot, which must be the last one that was finished or was being finished."""
        disk = self.disk
        if self._state.aside is not None:
            self._store.set_aside(self._state.aside)
        snapshot = self._store.load()
        if snapshot != disk.snapshot:
            if snapshot is None or snapshot.base not in self.device.finishing:
                raise Violation(
                    "a finished snapshot is not lost",
                    f"{disk.server_id} finds {snapshot_in_words(snapshot)}, "
                    f"and has finished {snapshot_in_words(disk.snapshot)}",
                )
            disk.keep(snapshot, b"")
        self.device.finishing.clear()
        return snapshot

    def create(self, base: Base) -> RealSnapshotWriter:
        """Start writing a snapshot."""
        return RealSnapshotWriter(self, self._store.create(base), base)

    def read(self, snapshot: Snapshot, offset: int, size_bytes: int, on_read: OnRead) -> None:
        """Read the data after a delay, if `snapshot` is still the latest one."""
        self.worker.kind = "piece read"
        self._store.read(snapshot, offset, size_bytes, on_read)

    def pieces(self, snapshot: Snapshot) -> Iterator[bytes]:
        """The data of the latest snapshot."""
        return self._store.pieces(snapshot)

    def _record_result(self, kind: str, outcome: Any) -> str:
        """Record a finished snapshot on the simulated disk, and return the kind of event for the node."""
        if not kind.startswith("snapshot"):
            return kind
        if not isinstance(outcome, Snapshot):
            return "snapshot failed"
        if outcome != self.disk.snapshot:
            self.disk.keep(outcome, b"")
        return kind

    def crash(self) -> None:
        """Interrupt the operations in progress. `RealState.crash` determines what remains of them."""
        self.worker.crash(self._draw)

    def close(self) -> None:
        """Complete the operations in progress. The files do not change afterwards."""
        self._store.close()


class RealSnapshotWriter:
    """Writes a snapshot to a file."""

    def __init__(self, store: RealSnapshots, writer: FileSnapshotWriter, base: Base) -> None:
        self._store = store
        self._writer = writer
        self._base = base

    def write(self, data: bytes, on_written: OnSaved) -> None:
        """Append `data` after a delay."""
        self._store.worker.kind = "piece written"
        self._writer.write(data, on_written)

    def finish(self, expected: Snapshot | None, on_finished: OnSnapshot) -> None:
        """Make this the latest snapshot after a delay, if it matches `expected`."""
        if expected is not None and self._store.is_damaged():
            self.write(b"\0", lambda error: None)
        self._store.device.finishing.append(self._base)
        self._store.worker.kind = "snapshot finished" if expected is None else "snapshot received"
        self._writer.finish(expected, on_finished)

    def abort(self) -> None:
        """Discard the written data, unless it is already being finished."""
        self._store.worker.kind = "piece written"
        self._writer.abort()
