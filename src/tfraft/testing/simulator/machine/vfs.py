"""A virtual file system for the real log and snapshot code, which simulates the effects of a crash byte by byte.

A file consists of the bytes on disk, the bytes visible to readers, and the unsynced writes by which they differ. A sync
of the file makes these writes durable, and a sync of its directory makes its name durable. After a crash, some of the
unsynced changes are on disk, depending on the `CrashMode`.
"""

import errno
import os
from collections.abc import Callable
from copy import deepcopy
from enum import StrEnum
from pathlib import Path

from tfraft.adapters.state.log_files import PLENTY_BYTES, LogFiles
from tfraft.adapters.state.own_directory import OwnDirectory
from tfraft.adapters.state.wal.segment import SECTOR
from tfraft.errors import DataLocked
from tfraft.support.record import record
from tfraft.testing.simulator.random_streams import Draw, pick


class CrashMode(StrEnum):
    """What happens to writes that were not synced."""

    KILL = "only the process ends: all that was written can be read, and is no more durable than before"
    NOTHING = "the power goes, and all that was not synced is lost"
    PREFIX = "the power goes: the first writes are there, in order, each whole"
    TORN = "the power goes: the first writes are there, up to a byte in the middle of a sector"
    SECTORS = "the power goes: any sectors are there, in any order, and any new names"
    ZERO_TAIL = "the power goes: a file has its new size, and zeros in place of what was appended"


class PowerCut(OSError):
    """The simulated power failure occurred during this operation."""


class Inode:
    """The contents of a file, independent of its names."""

    def __init__(self, contents: bytes = b"") -> None:
        self.on_disk = bytearray(contents)
        self.seen = bytearray(contents)
        self.unsynced: list[tuple[int, bytes]] = []

    def write(self, offset: int, data: bytes) -> None:
        """Make `data` visible to readers. Only a sync writes it to disk."""
        _put(self.seen, offset, data)
        self.unsynced.append((offset, data))

    def sync(self) -> None:
        """Write all changes to disk."""
        for offset, data in self.unsynced:
            _put(self.on_disk, offset, data)
        self.unsynced.clear()

    def fail_to_sync(self) -> None:
        """Discard the unsynced changes like Linux: they count as written, and are visible until the power fails."""
        self.unsynced.clear()

    def after(self, mode: CrashMode, draw: Draw) -> bytes:
        """The contents after a power failure."""
        match mode:
            case CrashMode.PREFIX:
                return self._after_writes(pick(draw, range(len(self.unsynced) + 1)))
            case CrashMode.TORN:
                return self._after_torn_write(draw)
            case CrashMode.SECTORS:
                return self._after_random_sectors(draw)
            case CrashMode.ZERO_TAIL:
                size = max([len(self.on_disk), *(offset + len(data) for offset, data in self.unsynced)])
                return bytes(self.on_disk.ljust(size, b"\0"))
            case _:
                return bytes(self.on_disk)

    def _after_writes(self, writes: int) -> bytes:
        contents = bytearray(self.on_disk)
        for offset, data in self.unsynced[:writes]:
            _put(contents, offset, data)
        return bytes(contents)

    def _after_torn_write(self, draw: Draw) -> bytes:
        contents = bytearray(self.on_disk)
        surviving_bytes = int(draw() * (sum(len(data) for _, data in self.unsynced) + 1))
        for offset, data in self.unsynced:
            _put(contents, offset, data[:surviving_bytes])
            surviving_bytes -= min(surviving_bytes, len(data))
        return bytes(contents)

    def _after_random_sectors(self, draw: Draw) -> bytes:
        after = self._after_writes(len(self.unsynced))
        size = pick(draw, (len(self.on_disk), len(after)))
        contents = bytearray(self.on_disk[:size].ljust(size, b"\0"))
        probability = pick(draw, (0.1, 0.5, 0.9))
        for start in range(0, size, SECTOR):
            if draw() < probability:
                contents[start : start + SECTOR] = after[start : min(start + SECTOR, size)]
        return bytes(contents)


def _put(contents: bytearray, offset: int, data: bytes) -> None:
    contents.extend(bytes(max(0, offset - len(contents))))
    contents[offset : offset + len(data)] = data


@record
class NameChange:
    """A change of names: `path` becomes the name of `inode`, or is removed if that is None; `source` is removed."""

    path: Path
    inode: Inode | None
    source: Path | None = None

    def apply(self, names: dict[Path, Inode]) -> None:
        """Apply the change to `names`."""
        if self.source is not None:
            names.pop(self.source, None)
        if self.inode is None:
            names.pop(self.path, None)
        else:
            names[self.path] = self.inode

    def is_in(self, directory: Path) -> bool:
        """Whether a sync of `directory` makes the change durable. For a rename, either of its directories will do."""
        return directory == self.path.parent or (self.source is not None and directory == self.source.parent)


class VirtualFiles(LogFiles):
    """A disk in memory. Directories exist as long as they contain a file.

    The power fails after `steps_left` changes, during the last one. `failing` is the name of an operation, or `any`,
    that fails once with `error`. `on_operation` is called with the name of each operation before it is executed."""

    def __init__(self, contents: dict[Path, bytes] | None = None) -> None:
        self.steps_left: float = float("inf")
        self.failing = ""
        self.error = errno.EIO
        self.on_operation: Callable[[str], None] | None = None
        self.inodes = {path: Inode(data) for path, data in (contents or {}).items()}
        """The readable files, by name."""
        self._names_on_disk = dict(self.inodes)
        self._renamings: list[NameChange] = []
        self._open: dict[int, Inode] = {}
        self._positions: dict[int, int] = {}
        self._next_descriptor = 1000
        self._locked: set[Path] = set()

    def contents(self) -> dict[Path, bytes]:
        """The readable contents of all files."""
        return {path: bytes(inode.seen) for path, inode in self.inodes.items()}

    def copy(self) -> VirtualFiles:
        """A copy of the disk in its current state, without open files."""
        on_operation = self.on_operation
        self.on_operation = None  # The callback must not be copied.
        other = deepcopy(self)
        self.on_operation = on_operation
        other.crash(CrashMode.KILL, lambda: 0.0)
        return other

    def crash(self, mode: CrashMode, draw: Draw) -> None:
        """Restart after a crash of the process or the machine. File descriptors and locks are gone."""
        if mode is not CrashMode.KILL:
            names = self._names_on_disk
            for renaming in self._surviving(mode, draw):
                renaming.apply(names)
            self.inodes = {path: Inode(inode.after(mode, draw)) for path, inode in names.items()}
            self._names_on_disk = dict(self.inodes)
            self._renamings.clear()
        self.steps_left = float("inf")
        self.failing = ""
        self.on_operation = None
        self._open.clear()
        self._positions.clear()
        self._locked.clear()

    def _surviving(self, mode: CrashMode, draw: Draw) -> list[NameChange]:
        if mode is CrashMode.NOTHING:
            return []
        if mode is CrashMode.SECTORS:
            return [renaming for renaming in self._renamings if draw() < 0.5]
        return self._renamings[: pick(draw, range(len(self._renamings) + 1))]

    def flip(self, path: Path, offset: int, bit: int) -> None:
        """Change a bit of a synced file, both on disk and for readers."""
        inode = self.inodes[path]
        for contents in (inode.on_disk, inode.seen):
            contents[offset] ^= 1 << bit

    def lose(self, path: Path) -> None:
        """Remove a file, also from the disk."""
        del self.inodes[path], self._names_on_disk[path]

    def _step(self, operation: str, change: Callable[[], object], *, is_sync: bool = False) -> None:
        """Execute an operation, unless the power is off.

        If the power fails during this operation, a write is still made, as an unsynced change, but a sync is not."""
        if self.on_operation is not None:
            self.on_operation(operation)
        if self.failing in (operation, "any"):
            self.failing = ""
            raise OSError(self.error, os.strerror(self.error))
        if self.steps_left <= 0:
            raise PowerCut("the power is off")
        self.steps_left -= 1
        if not (is_sync and self.steps_left <= 0):
            change()
        if self.steps_left <= 0:
            raise PowerCut("the power goes off")

    def _rename(self, operation: str, renaming: NameChange) -> None:
        def change_names() -> None:
            renaming.apply(self.inodes)
            self._renamings.append(renaming)

        self._step(operation, change_names)

    # --- Files ---

    def read(self, path: Path) -> bytes | None:
        """See `LogFiles`."""
        return bytes(self.inodes[path].seen) if path in self.inodes else None

    def create(self, path: Path) -> int:
        """See `LogFiles`."""
        inode = Inode()
        self._rename("create", NameChange(path, inode))
        return self._descriptor(inode)

    def write(self, file: int, data: bytes) -> None:
        """See `LogFiles`."""
        self._step("write", lambda: self._open[file].write(self._positions[file], bytes(data)))
        self._positions[file] += len(data)

    def allocate(self, file: int, count: int) -> bool:
        return False

    def sync(self, file: int) -> None:
        """See `LogFiles`."""
        self._sync("sync", self._open[file])

    def close(self, file: int) -> None:
        """See `LogFiles`. After a crash, there is nothing to close."""
        self._open.pop(file, None)

    def rename(self, source: Path, target: Path) -> None:
        """See `LogFiles`."""
        if source not in self.inodes:
            raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT))
        self._rename("rename", NameChange(target, self.inodes[source], source))

    def remove(self, path: Path) -> None:
        """See `LogFiles`."""
        if path in self.inodes:
            self._rename("remove", NameChange(path, None))

    def sync_directory(self, directory: Path) -> None:
        """See `LogFiles`. Does not affect the names in other directories."""
        self._step("sync_directory", lambda: self._sync_names(directory), is_sync=True)

    def _sync_names(self, directory: Path) -> None:
        for renaming in self._renamings:
            if renaming.is_in(directory):
                renaming.apply(self._names_on_disk)
        self._renamings = [renaming for renaming in self._renamings if not renaming.is_in(directory)]

    # --- LogFiles ---

    def claim(self, directory: Path, name: str = "LOCK") -> VirtualLock:
        """See `LogFiles`."""
        return VirtualLock(self._locked, directory / name)

    def watch(self, directory: Path, lock_name: str = "LOCK") -> OwnDirectory:
        """Watch nothing: a simulated directory is never replaced."""
        return OwnDirectory()

    def report_cut(self, message: str) -> None:
        """Log nothing: a simulation tears thousands of records on purpose."""

    def ensure_directory(self, path: Path) -> None:
        """See `LogFiles`."""

    def names(self, directory: Path) -> list[str]:
        """See `LogFiles`."""
        depth = len(directory.parts)
        return sorted({path.parts[depth] for path in self.inodes if path.is_relative_to(directory)})

    def make_directory(self, path: Path) -> None:
        """See `LogFiles`."""
        self._step("make_directory", lambda: None)

    def open(self, path: Path) -> int:
        """See `LogFiles`."""
        if path not in self.inodes:
            raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT))
        return self._descriptor(self.inodes[path])

    def identity(self, path: Path) -> object:
        return self.inodes.get(path)

    def modified_ns(self, path: Path) -> int:
        return 0

    def has_name(self, file: int) -> bool:
        return any(inode is self._open[file] for inode in self.inodes.values())

    def size(self, file: int) -> int:
        """See `LogFiles`."""
        return len(self._open[file].seen)

    def free_bytes(self, directory: Path) -> int:
        return PLENTY_BYTES

    def read_at(self, file: int, offset: int, length: int) -> bytes:
        """See `LogFiles`."""
        return bytes(self._open[file].seen[offset : offset + length])

    def write_at(self, file: int, offset: int, data: bytes) -> None:
        """See `LogFiles`."""
        self._step("write_at", lambda: self._open[file].write(offset, bytes(data)))

    def sync_data(self, file: int) -> None:
        """See `LogFiles`."""
        self._sync("sync_data", self._open[file])

    def _sync(self, operation: str, inode: Inode) -> None:
        if self.failing in (operation, "any"):
            inode.fail_to_sync()
        self._step(operation, inode.sync, is_sync=True)

    def _descriptor(self, inode: Inode) -> int:
        file = self._next_descriptor
        self._next_descriptor += 1
        self._open[file] = inode
        self._positions[file] = 0
        return file


class VirtualLock:
    """Exclusive access to a directory, until `release` or the end of the process."""

    def __init__(self, locked: set[Path], path: Path) -> None:
        if path in locked:
            raise DataLocked(f"{path.parent} is in use")
        locked.add(path)
        self._locked = locked
        self._path = path

    def release(self) -> None:
        """Release the lock."""
        self._locked.discard(self._path)
