"""Names of snapshot files, and functions to find, check and read them."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from tfraft.adapters.checksum import crc32c
from tfraft.adapters.state.files import reason_of
from tfraft.adapters.state.log_files import LogFiles, open_descriptor
from tfraft.adapters.state.sealed_file import FOOTER_BYTES, HEAD_BYTES
from tfraft.adapters.state.snapshot_file import check_data, decode_file, header_bytes, refuse
from tfraft.core.base import Snapshot
from tfraft.support.record import record

_READ_BYTES: Final = 1 << 20
"""Number of bytes read at a time."""


@record
class StoredSnapshot:
    """A snapshot, its file, and the offset of its data in the file."""

    snapshot: Snapshot
    path: Path
    data_at: int


def snapshot_path(directory: Path, prefix: str, index: int) -> Path:
    """The file of the snapshot of this index."""
    return directory / f"{prefix}{index:016x}.snapshot"


def unfinished_path(path: Path, number: int) -> Path:
    """The temporary file for `path`; `number` distinguishes two snapshots of the same index."""
    return path.with_name(f"{path.name}.new-{number}")


def unreached_path(path: Path) -> Path:
    """The name of a snapshot that was passed over. No server or command reads such a file."""
    return path.with_name(f"{path.name}.unreached")


def snapshots_in(files: LogFiles, directory: Path, prefix: str) -> dict[int, Path]:
    """The existing snapshots, by index."""
    pattern = re.compile(re.escape(prefix) + r"([0-9a-f]{16})\.snapshot")
    matches = [pattern.fullmatch(name) for name in files.names(directory)]
    return {int(match[1], 16): directory / match[0] for match in matches if match}


def unfinished_in(files: LogFiles, directory: Path, prefix: str) -> list[Path]:
    """Unfinished snapshots that a crash left."""
    pattern = re.compile(re.escape(prefix) + r"[0-9a-f]{16}\.snapshot\.new-\d+")
    return [directory / name for name in files.names(directory) if pattern.fullmatch(name)]


def read_header(files: LogFiles, path: Path) -> StoredSnapshot:
    """Read and verify everything but the data. Raises `CorruptSnapshot`."""
    name = str(path)
    with open_descriptor(files, path) as file:
        size = files.size(file)
        length = header_bytes(files.read_at(file, 0, HEAD_BYTES), name)
        header = files.read_at(file, 0, min(length, size))
        footer = files.read_at(file, max(size - FOOTER_BYTES, 0), FOOTER_BYTES)
    return StoredSnapshot(decode_file(header, footer, size, name), path, len(header))


def read_header_of(files: LogFiles, path: Path, index: int) -> StoredSnapshot:
    """Like `read_header`, for a file that must have the snapshot of this index."""
    stored = read_header(files, path)
    if stored.snapshot.base.index != index:
        refuse(str(path), f"it is the snapshot of index {stored.snapshot.base.index}")
    return stored


def verify_snapshot(files: LogFiles, path: Path, index: int) -> StoredSnapshot:
    """Read and verify the whole file. Raises `CorruptSnapshot`."""
    stored = read_header_of(files, path, index)
    for _ in read_pieces(files, stored):
        pass
    return stored


def read_pieces(files: LogFiles, stored: StoredSnapshot) -> Iterator[bytes]:
    """The data of a snapshot. Raises `CorruptSnapshot`, possibly only after the last piece."""
    end = stored.data_at + stored.snapshot.size_bytes
    checksum = 0
    try:
        with open_descriptor(files, stored.path) as file:
            for offset in range(stored.data_at, end, _READ_BYTES):
                data = files.read_at(file, offset, min(_READ_BYTES, end - offset))
                checksum = crc32c(data, checksum)
                yield data
    except OSError as error:
        refuse(str(stored.path), f"it cannot be read: {reason_of(error)}")
    check_data(stored.snapshot, checksum, str(stored.path))
