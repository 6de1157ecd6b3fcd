"""Truncating a damaged log at the first damage, for a server whose data no other server has.

The rest of the log is moved out of the way. Acknowledged entries in that rest are lost, so this is done only on
request.
"""

from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Final

from tfraft.adapters.state.files import as_data_error, replace_file
from tfraft.adapters.state.log_files import LogFiles, opened
from tfraft.adapters.state.wal.metadata import LogPosition, Metadata
from tfraft.adapters.state.wal.reader import LogReader, Torn
from tfraft.adapters.state.wal.recovery import cut_off, read_metadata
from tfraft.adapters.state.wal.repair import create_damaged_directory
from tfraft.adapters.state.wal.saves import decode_joined
from tfraft.adapters.state.wal.segment import FIRST_RECORD, CorruptLog, Segment, end_of_data
from tfraft.adapters.state.wal.segments_on_disk import END_NAME, METADATA_NAME, segment_name, segment_numbers
from tfraft.errors import CorruptState

_DAMAGE_EXPLANATION: Final = "The log is damaged, and acknowledged entries may be lost"


def truncate_at_damage(directory: Path, files: LogFiles) -> None:
    """Truncate a log that is not in use at its first damage, durably; an undamaged log stays as it is.

    If a crash interrupts this, the log is still damaged, with the same valid saves, and the call can be repeated.
    Raises `DataError` if the log is in use, and CorruptState if nothing before the damage can be read."""
    lock = files.claim(directory)
    try:
        metadata = read_metadata(files, directory)
        assert metadata is not None, "there is a log to cut"
        damage = _find_damage(files, directory, metadata)
        if damage is not None:
            with as_data_error(directory, "written"):
                _truncate(files, directory, metadata, damage)
    finally:
        lock.release()


def _find_damage(files: LogFiles, directory: Path, metadata: Metadata) -> CorruptLog | None:
    """The first damage; None if there is none."""
    try:
        _read_to_end(files, directory, metadata)
    except CorruptLog as damage:
        return damage
    return None


def _read_to_end(
    files: LogFiles, directory: Path, metadata: Metadata, minimum_end: LogPosition | None = None
) -> LogReader:
    reader = LogReader(files, directory, metadata, decode_joined, minimum_end)
    for _ in reader.saves():
        pass
    return reader


def _truncate(files: LogFiles, directory: Path, metadata: Metadata, damage: CorruptLog) -> None:
    """Remove everything from `damage` on. The metadata, which show what is missing, are written last."""
    number = int(Path(damage.segment).stem)
    offset = damage.offset
    last_index = damage.index - 1
    # If the preamble is damaged, the whole segment is removed.
    last = number if offset >= FIRST_RECORD else number - 1
    if last < metadata.first_segment:
        raise CorruptState(f"no part of the log in {directory} can be read")
    if last == number:
        _overwrite(files, directory, metadata, (number, offset), last_index)
    later_segments = [later for later in segment_numbers(files, directory) if later > last]
    _move_away(files, directory, later_segments, last_index)
    # The log is now intentionally shorter than when it was closed.
    files.remove(directory / END_NAME)
    shorter = metadata.with_last_segment(last)
    end = _read_to_end(files, directory, shorter, minimum_end=(1, 0)).end
    # Future records come after the base, even if it was set at a later position.
    shorter = replace(shorter, place=min(metadata.place, (end.segment.number, end.offset)))
    replace_file(files, directory / METADATA_NAME, shorter.encode())


def _overwrite(files: LogFiles, directory: Path, metadata: Metadata, position: LogPosition, last_index: int) -> None:
    """Overwrite the segment with zeros from `position` on, and keep a copy of the data."""
    number, offset = position
    with opened(files, directory / segment_name(number)) as file:
        size = files.size(file)
        end = end_of_data(partial(files.read_at, file), offset, size)
    if end > offset:
        cut_off(
            files, directory, Torn(Segment(metadata.mark, number, size), offset, end), last_index, _DAMAGE_EXPLANATION
        )


def _move_away(files: LogFiles, directory: Path, numbers: list[int], last_index: int) -> None:
    """Move these segments away, the last one first, so that segments are only ever missing at the end."""
    if numbers:
        target = create_damaged_directory(files, directory)
        for number in reversed(numbers):
            path = directory / segment_name(number)
            files.report_cut(
                f"{path}: moving it to {target.name}; the last index kept is {last_index}. {_DAMAGE_EXPLANATION}"
            )
            files.rename(path, target / path.name)
        files.sync_directory(target)
        files.sync_directory(directory)
