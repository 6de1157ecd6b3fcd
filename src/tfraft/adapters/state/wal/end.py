"""The position where a write-ahead log ended at the last clean shutdown: `end.json`, next to its segments.

    {"format":1,"mark":"8c5f00b1e2a97d34","segment":2,"offset":4160,"checksum":"crc32c:0a1b2c3d"}

`mark` is the log id. Zeros at the end of a log look like a write that was interrupted by a crash. After a clean
shutdown there was no such write: a log that ends before this position has lost synced records, perhaps with a vote or
acknowledged entries.

A log never gets shorter, so an old position is still a lower bound. Versions that do not know the file ignore it.
"""

from pathlib import Path
from typing import Final

import msgspec

from tfraft.adapters.checksum import crc32c
from tfraft.adapters.state.files import as_data_error, replace_file
from tfraft.adapters.state.json_format import refuse_damaged
from tfraft.adapters.state.log_files import LogFiles
from tfraft.adapters.state.wal.metadata import LogPosition
from tfraft.adapters.state.wal.segments_on_disk import END_NAME
from tfraft.support.record import prepare_decoding

_FORMAT: Final = 1


def read_end(files: LogFiles, directory: Path, log_id: bytes) -> LogPosition:
    """Where the log with this id ended when it was closed; (0, 0) if it never was.

    Raises `CorruptState` if the file is damaged."""
    path = directory / END_NAME
    with as_data_error(path, "read"):
        text = files.read(path)
    if text is None:
        return 0, 0
    try:
        fields = msgspec.json.decode(text, type=_Fields)
        stored_log_id = bytes.fromhex(fields.mark)
    except ValueError as error:  # msgspec's errors are ValueErrors, too.
        refuse_damaged(str(path), str(error))
    position = fields.segment, fields.offset
    if text != _encode(stored_log_id, position):
        refuse_damaged(str(path), "its checksum does not match its contents")
    return position if stored_log_id == log_id else (0, 0)


def write_end(files: LogFiles, directory: Path, log_id: bytes, position: LogPosition) -> None:
    """Record durably that the log with this id ends at `position`. Raises OSError if it cannot be written."""
    path = directory / END_NAME
    text = _encode(log_id, position)
    if files.read(path) != text:
        replace_file(files, path, text)


def _encode(log_id: bytes, position: LogPosition) -> bytes:
    segment, offset = position
    fields = {"format": _FORMAT, "mark": log_id.hex(), "segment": segment, "offset": offset}
    checksum = f"crc32c:{crc32c(msgspec.json.encode(fields)):08x}"
    return msgspec.json.encode({**fields, "checksum": checksum}) + b"\n"


@prepare_decoding
class _Fields(msgspec.Struct, forbid_unknown_fields=True):
    format: int
    mark: str
    segment: int
    offset: int
    checksum: str
