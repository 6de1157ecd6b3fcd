"""The format of a backup file; no I/O.

The file has the structure described in `sealed_file.py`, with the data of a snapshot and a JSON header:

    {"format":1,"cluster_id":"5a0c…","server_id":"n2","created_ms":1767225600000,"version":"1.0.0",
     "base":{"index":7,"term":2,"configuration":{"voters":{"n1":"10.0.0.1:7001"}},"configuration_index":3},
     "size_bytes":312,"checksum":195936478}

Size and checksum of the data are in the header as well as in the footer, so that a backup can be checked while it is
read from a stream that does not support seeking.
"""

from collections.abc import Iterable, Iterator
from datetime import UTC, datetime
from typing import Final, NoReturn

import msgspec

from tfraft.adapters.checksum import crc32c
from tfraft.adapters.state import sealed_file
from tfraft.adapters.state.base_json import BaseFields, Count, encode_base
from tfraft.core.base import Snapshot
from tfraft.core.configuration import ServerId
from tfraft.errors import CorruptState, ForeignData
from tfraft.support.record import prepare_decoding, record

FORMAT: Final = 1
MAX_HEADER_BYTES: Final = 1 << 20
"""Maximum size of a header; real ones are far smaller, since a configuration has a few servers."""

_MAGIC: Final = b"tf-raft backup\n\0"
_FILE_KIND: Final = "backup of tf-raft"


@record
class Backup:
    """Describes a backup: a snapshot of a cluster, the server that took it, and the time.

    `created_ms` are milliseconds since 1970 by the clock of the process that made the backup, and `version` is the
    tf-raft version of that process."""

    cluster_id: str
    server_id: ServerId
    created_ms: int
    version: str
    snapshot: Snapshot


def encode_header(backup: Backup) -> bytes:
    """The bytes before the data."""
    fields = {
        "format": FORMAT,
        "cluster_id": backup.cluster_id,
        "server_id": backup.server_id,
        "created_ms": backup.created_ms,
        "version": backup.version,
        "base": msgspec.Raw(encode_base(backup.snapshot.base)),
        "size_bytes": backup.snapshot.size_bytes,
        "checksum": backup.snapshot.checksum,
    }
    return sealed_file.encode_header(_MAGIC, msgspec.json.encode(fields))


def encode_footer(backup: Backup) -> bytes:
    """The bytes after the data."""
    return sealed_file.encode_footer(backup.snapshot.size_bytes, backup.snapshot.checksum)


def file_bytes(backup: Backup) -> int:
    """The size of the whole file in bytes."""
    return len(encode_header(backup)) + backup.snapshot.size_bytes + sealed_file.FOOTER_BYTES


class BackupReader:
    """Reads a backup once, from pieces of any size; `name` is used in error messages.

    Raises `CorruptState` if the file is damaged or not a backup, and `ForeignData` if its format is newer."""

    def __init__(self, pieces: Iterable[bytes], name: str) -> None:
        self._pieces = iter(pieces)
        self._name = name
        self._buffer = b""
        self.backup = self._read_header()
        self.is_complete = False
        """True once everything was read and all checksums matched."""

    def data(self) -> Iterator[bytes]:
        """The bytes of the snapshot. They are verified only when the iterator has ended."""
        snapshot = self.backup.snapshot
        left = snapshot.size_bytes
        checksum = 0
        while left:
            data = self._take_up_to(left)
            left -= len(data)
            checksum = crc32c(data, checksum)
            yield data
        if checksum != snapshot.checksum:
            self._raise_corrupt(f"its data has checksum {checksum:08x} instead of {snapshot.checksum:08x}")
        self._read_footer()
        self.is_complete = True

    def _read_header(self) -> Backup:
        head = self._take(sealed_file.HEAD_BYTES, "its header")
        try:
            length = sealed_file.header_bytes(_MAGIC, head, _FILE_KIND)
            if length > MAX_HEADER_BYTES:
                raise ValueError(f"its header has an invalid length of {length:,} bytes")
            text = sealed_file.decode_header(head + self._take(length - len(head), "its header"))
            stored_format = msgspec.json.decode(text, type=_Format).format
            if stored_format > FORMAT:
                raise ForeignData(
                    f"{self._name} has format {stored_format} of a newer tf-raft; this version reads format {FORMAT}"
                )
            return msgspec.json.decode(text, type=_Fields).to_backup()
        except ValueError as error:
            self._raise_corrupt(str(error))

    def _read_footer(self) -> None:
        snapshot = self.backup.snapshot
        footer = self._take(sealed_file.FOOTER_BYTES, "its footer")
        try:
            stored = sealed_file.decode_footer(footer, _FILE_KIND)
        except ValueError as error:
            self._raise_corrupt(str(error))
        if stored != (snapshot.size_bytes, snapshot.checksum):
            self._raise_corrupt("header and footer belong to different backups")
        if self._buffer or any(self._pieces):
            self._raise_corrupt("there are bytes after its end")

    def _take(self, count: int, section: str) -> bytes:
        """The next `count` bytes; only for small counts. `section` names them in an error message."""
        while len(self._buffer) < count:
            piece = next(self._pieces, None)
            if piece is None:
                self._raise_corrupt(f"it ends in the middle of {section}")
            self._buffer += piece
        taken = self._buffer[:count]
        self._buffer = self._buffer[count:]
        return taken

    def _take_up_to(self, limit: int) -> bytes:
        """Between 1 and `limit` of the next bytes."""
        while not self._buffer:
            piece = next(self._pieces, None)
            if piece is None:
                self._raise_corrupt(f"it ends {limit:,} bytes before the end of its data")
            self._buffer = piece
        taken = self._buffer[:limit]
        self._buffer = self._buffer[limit:]
        return taken

    def _raise_corrupt(self, reason: str) -> NoReturn:
        raise CorruptState(
            f"{self._name} is not a complete {_FILE_KIND}: {reason}. Nothing was changed; use another backup"
        )


@prepare_decoding
class _Format(msgspec.Struct):
    format: Count


@prepare_decoding
class _Fields(msgspec.Struct, forbid_unknown_fields=True):
    format: Count
    cluster_id: str
    server_id: str
    created_ms: Count
    version: str
    base: BaseFields
    size_bytes: Count
    checksum: Count

    def to_backup(self) -> Backup:
        snapshot = Snapshot(self.base.to_base(), self.size_bytes, self.checksum)
        return Backup(self.cluster_id, self.server_id, self.created_ms, self.version, snapshot)


def as_time(time_ms: int) -> str:
    """Milliseconds since 1970 as RFC 3339, or as a number if they are outside of the calendar."""
    try:
        at = datetime.fromtimestamp(time_ms / 1000, UTC)
    except ValueError, OverflowError, OSError:
        return f"{time_ms} ms"
    return at.isoformat(timespec="milliseconds").replace("+00:00", "Z")
