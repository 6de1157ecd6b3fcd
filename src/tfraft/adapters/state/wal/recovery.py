"""Opening a write-ahead log: create a new one, or read an existing one and repair what a crash left.

Nothing is changed before the whole log was read without finding damage. Then the last record is made durable: after a
process was killed, or a sync failed, it may be only in the page cache, and would be lost in a power failure. The record
is written again before the sync, because after a failed sync the system treats the cached page as already written.

A torn record is one whose write was interrupted by a crash. `__init__.py` gives an overview of the log.
"""

from functools import partial
from pathlib import Path
from typing import Final

from tfraft.adapters.state.files import as_data_error, replace_file
from tfraft.adapters.state.log_files import LogFiles, open_descriptor
from tfraft.adapters.state.replay import Replay
from tfraft.adapters.state.wal.metadata import Metadata, decode
from tfraft.adapters.state.wal.reader import LogEnd, LogReader, Torn
from tfraft.adapters.state.wal.saves import decode_joined
from tfraft.adapters.state.wal.segment import FIRST_RECORD, HEADER_BYTES, CorruptLog, Segment, end_of_data
from tfraft.adapters.state.wal.segments_on_disk import (
    METADATA_NAME,
    NEW_LOG_NAME,
    leftovers,
    prepare_segment,
    segment_name,
    segment_numbers,
    torn_path,
)
from tfraft.adapters.state.wal.writer import LogWriter, segment_size
from tfraft.core.effects import Saved
from tfraft.support.record import record

_TORN_EXPLANATION: Final = (
    "The last record was incomplete, which is normal after a crash. If the disk has lost a part of it instead, it may "
    "have been acknowledged"
)


@record
class OpenLog:
    """A log that was read and repaired: its contents, and the writer to continue it."""

    saved: Saved | None
    """None if nothing was ever saved."""
    writer: LogWriter
    remark: str
    """What was repaired, as a message; empty if nothing."""


def read_metadata(files: LogFiles, directory: Path) -> Metadata | None:
    """The metadata of the log; None if there is no log. Raises the same errors as `metadata.decode`."""
    path = directory / METADATA_NAME
    with as_data_error(path, "read"):
        text = files.read(path)
    return None if text is None else decode(text, str(path))


def why_unfinished(files: LogFiles, directory: Path) -> str:
    """A message if a recovery was interrupted, whose log would replace all later writes; otherwise empty."""
    with as_data_error(directory, "read"):
        if NEW_LOG_NAME not in files.names(directory):
            return ""
    return f"{directory / NEW_LOG_NAME} is left from a recovery that was interrupted: run tf-raft recover again"


def create_log(files: LogFiles, directory: Path, metadata: Metadata, largest_segment: int) -> None:
    """Create an empty log, durably. A crash during this leaves no metadata, and at most an empty segment.

    Raises CorruptLog if there is a segment with data."""
    segment = Segment(metadata.log_id, metadata.first_segment, segment_size(metadata.first_segment, largest_segment))
    with as_data_error(directory, "written"):
        numbers = segment_numbers(files, directory)
        for number in numbers:
            _require_empty_segment(files, directory / segment_name(number))
        for number in numbers:
            files.remove(directory / segment_name(number))
        # The segment comes first: if there are metadata, a missing segment is known to be lost.
        prepare_segment(files, directory, segment)
        replace_file(files, directory / METADATA_NAME, metadata.encode())


def _require_empty_segment(files: LogFiles, path: Path) -> None:
    with open_descriptor(files, path) as file:
        if end_of_data(partial(files.read_at, file), FIRST_RECORD, files.size(file)) > FIRST_RECORD:
            raise CorruptLog(str(path), FIRST_RECORD, 1, f"it is in use, but {METADATA_NAME} is missing")


def open_log(files: LogFiles, directory: Path, metadata: Metadata, largest_segment: int) -> OpenLog:
    """Read the log and make it durable. Raises `DataError`; a damaged log is not changed."""
    reader = LogReader(files, directory, metadata, decode_joined)
    replay = Replay(metadata.base)
    for logged in reader.saves():
        replay.apply(logged.save)
    end = reader.end
    with as_data_error(directory, "written"):
        remark = ""
        if reader.torn is not None:
            remark = cut_off(files, directory, reader.torn, end.last_index)
        elif end.last_size:
            _rewrite_last_record(files, directory, end)
        _remove_leftovers(files, directory, metadata)
        writer = LogWriter(files, directory, metadata, end, reader.ends, largest_segment)
    was_used = end.last_size or metadata.base.index
    return OpenLog(replay.saved() if was_used else None, writer, remark)


def cut_off(files: LogFiles, directory: Path, torn: Torn, last_index: int) -> str:
    """Copy the torn record to a separate file, log a warning, then overwrite the record with zeros. Returns the
    warning. `last_index` is the index of the last entry that is kept.

    The header is overwritten last: until then the rest still looks torn, even if this is interrupted by a crash."""
    path = directory / segment_name(torn.segment.number)
    kept = torn_path(files, directory, torn.segment, torn.offset)
    with open_descriptor(files, path) as file:
        replace_file(files, kept, files.read_at(file, torn.offset, torn.end - torn.offset))
        message = (
            f"{path}: cutting off {torn.end - torn.offset} bytes at byte {torn.offset}; the last index kept is "
            f"{last_index}, and {kept.name} has a copy. {_TORN_EXPLANATION}"
        )
        # Logged first: after a crash in the next steps, nothing may be left for the next start to notice.
        files.report_cut(message)
        body = torn.offset + HEADER_BYTES
        if torn.end > body:
            files.write_at(file, body, bytes(torn.end - body))
            files.sync_data(file)
        files.write_at(file, torn.offset, bytes(HEADER_BYTES))
        files.sync_data(file)
    return message


def _rewrite_last_record(files: LogFiles, directory: Path, end: LogEnd) -> None:
    with open_descriptor(files, directory / segment_name(end.segment.number)) as file:
        start = end.offset - end.last_size
        files.write_at(file, start, files.read_at(file, start, end.last_size))
        files.sync_data(file)


def _remove_leftovers(files: LogFiles, directory: Path, metadata: Metadata) -> None:
    """Delete what a crash left: temporary files, trimmed segments, and a segment that is not yet in the metadata."""
    for number in segment_numbers(files, directory):
        if not metadata.first_segment <= number <= metadata.last_segment:
            files.remove(directory / segment_name(number))
    for path in leftovers(files, directory):
        files.remove(path)
    files.sync_directory(directory)
