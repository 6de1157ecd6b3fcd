"""State and snapshots in memory: fast, and lost when the process ends.

A `MemoryDisk` outlives the node that writes to it, so that a node can be stopped or killed and restarted with its state
within one process.
"""

from collections.abc import Iterator

from tfraft.adapters.checksum import crc32c
from tfraft.adapters.state.replay import Replay
from tfraft.adapters.state.snapshot_file import mismatch_error
from tfraft.core.base import Base, Snapshot
from tfraft.core.effects import Save, Saved
from tfraft.errors import CorruptSnapshot, SettingError, StorageFailed
from tfraft.ports import PIECE_BYTES, OnRead, OnSaved, OnSnapshot


class MemoryDisk:
    """The disk of one server, in memory: saved state, the latest snapshot, and which manager and store may write."""

    def __init__(self) -> None:
        self.owner: MemoryStateManager | None = None
        self.snapshot: Snapshot | None = None
        self.snapshot_data = b""
        self.snapshot_owner: MemorySnapshotStore | None = None
        self._state = Replay()

    def read(self) -> Saved | None:
        """A copy of the saved state; None if nothing was ever saved."""
        saved = self._state.saved()
        return None if saved == Saved() else saved

    def write(self, save: Save) -> None:
        """Apply `save`. Linear in the number of added and removed entries."""
        base = save.base or self._state.base
        assert not 0 < save.first_index <= base.index, (
            f"a gap after the base of the log at {base.index}: the next entry is {save.first_index}"
        )
        self._state.apply(save)

    def trim(self, base: Base) -> None:
        """Make the log begin after `base`. Linear in the number of remaining entries."""
        self._state.trim(base)


def _given_or_new(disk: object) -> MemoryDisk:
    if disk is not None and not isinstance(disk, MemoryDisk):
        raise SettingError(f"disk must be a MemoryDisk, or be left out, not {disk!r}")
    return disk or MemoryDisk()


class MemoryStateManager:
    """A StateManager in memory. Pass a `disk` to keep the state after this manager is closed.

    `load` takes over the disk: the manager of an earlier run, whose node was killed, can no longer save."""

    def __init__(self, disk: MemoryDisk | None = None) -> None:
        self._disk = _given_or_new(disk)

    def load(self) -> Saved | None:
        """The saved state; None if nothing was ever saved."""
        self._disk.owner = self
        return self._disk.read()

    def save(self, save: Save, on_saved: OnSaved) -> None:
        """Apply `save`, and call `on_saved` before returning."""
        if self._check_ownership(on_saved):
            self._disk.write(save)
            on_saved(None)

    def wait(self) -> None:
        """Does nothing: no save is ever in progress."""

    def trim(self, base: Base, on_trimmed: OnSaved) -> None:
        """Drop the entries up to `base`, and call `on_trimmed` before returning."""
        if self._check_ownership(on_trimmed):
            self._disk.trim(base)
            on_trimmed(None)

    def repaired(self) -> None:
        """Never called: memory does not get damaged."""

    def close(self) -> None:
        """Refuse further saves; the disk keeps its contents."""
        if self._disk.owner is self:
            self._disk.owner = None

    def _check_ownership(self, on_done: OnSaved) -> bool:
        """Whether this manager owns the disk. If not, `on_done` is called with an error."""
        if self._disk.owner is self:
            return True
        on_done(StorageFailed("the state in memory is closed, or is used by a later run of this server"))
        return False


class MemorySnapshotStore:
    """A SnapshotStore on a `MemoryDisk`. `load` takes over the disk."""

    def __init__(self, disk: MemoryDisk | None = None) -> None:
        self._disk = _given_or_new(disk)

    def stored(self) -> list[Base]:
        """See `PassesOverSnapshots`."""
        return [] if self._disk.snapshot is None else [self._disk.snapshot.base]

    def pass_over(self, base: Base) -> str:
        """Discard the snapshot."""
        self._disk.snapshot = None
        self._disk.snapshot_data = b""
        return ""

    def load(self) -> Snapshot | None:
        """The latest snapshot; None if there is none."""
        self._disk.snapshot_owner = self
        return self._disk.snapshot

    def create(self, base: Base) -> MemorySnapshotWriter:
        """Start a snapshot of the state at `base`."""
        return MemorySnapshotWriter(self, base)

    def read(self, snapshot: Snapshot, offset: int, size_bytes: int, on_read: OnRead) -> None:
        """Call `on_read` before returning."""
        is_latest = self.may_write and snapshot == self._disk.snapshot
        end = offset + max(0, size_bytes)
        on_read(self._disk.snapshot_data[offset:end] if is_latest else None)

    def pieces(self, snapshot: Snapshot) -> Iterator[bytes]:
        """The bytes of `snapshot`, which must be the latest."""
        if snapshot != self._disk.snapshot:
            raise CorruptSnapshot(f"the snapshot of index {snapshot.base.index} is no longer in memory")
        data = self._disk.snapshot_data
        return (data[start : start + PIECE_BYTES] for start in range(0, len(data), PIECE_BYTES))

    def close(self) -> None:
        """Refuse further snapshots; the disk keeps the latest one."""
        if self.may_write:
            self._disk.snapshot_owner = None

    # --- For the writer ---

    @property
    def may_write(self) -> bool:
        """Whether this store owns the disk."""
        return self._disk.snapshot_owner is self

    def install(self, snapshot: Snapshot, data: bytes) -> Snapshot:
        """Make this the latest snapshot, unless there is a later one; returns the latest."""
        latest = self._disk.snapshot
        if latest is not None and latest.base.index > snapshot.base.index:
            return latest
        self._disk.snapshot = snapshot
        self._disk.snapshot_data = data
        return snapshot


class MemorySnapshotWriter:
    """A SnapshotWriter in memory; callbacks are called before the methods return."""

    def __init__(self, store: MemorySnapshotStore, base: Base) -> None:
        self._store = store
        self._base = base
        self._pieces: list[bytes] | None = []

    def write(self, data: bytes, on_written: OnSaved) -> None:
        """Append `data`."""
        if self._pieces is None or not self._store.may_write:
            on_written(self._refusal())
            return
        self._pieces.append(data)
        on_written(None)

    def finish(self, expected: Snapshot | None, on_finished: OnSnapshot) -> None:
        """Make this the latest snapshot."""
        pieces = self._pieces
        self._pieces = None
        if pieces is None or not self._store.may_write:
            on_finished(self._refusal())
            return
        data = b"".join(pieces)
        snapshot = Snapshot(self._base, len(data), crc32c(data))
        if expected is not None and (expected.size_bytes, expected.checksum) != (len(data), snapshot.checksum):
            on_finished(mismatch_error(snapshot, expected))
        else:
            on_finished(self._store.install(snapshot, data))

    def abort(self) -> None:
        """Discard what was written."""
        self._pieces = None

    def _refusal(self) -> StorageFailed:
        return StorageFailed(f"the snapshot of index {self._base.index} is already finished or aborted")
