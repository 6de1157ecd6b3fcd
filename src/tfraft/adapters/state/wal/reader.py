"""Reading a write-ahead log from its first segment to its end, without changing it.

A record proves that everything before it was synced, so anything missing before a valid record is damage. Only the last
record can be torn, which means that a crash interrupted its write. `__init__.py` gives an overview of the log, and
`segment.py` describes the format.
"""

import errno
from bisect import bisect_left
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Final

from tfraft.adapters.state.files import as_data_error, reason_of
from tfraft.adapters.state.log_files import LogFiles, open_descriptor
from tfraft.adapters.state.wal.end import read_end
from tfraft.adapters.state.wal.metadata import Metadata
from tfraft.adapters.state.wal.saves import Decode, MalformedSave, decode_each
from tfraft.adapters.state.wal.segment import (
    FIRST_RECORD,
    CorruptLog,
    ReadAt,
    Records,
    Segment,
    classify_segment_end,
    read_records,
)
from tfraft.adapters.state.wal.segments_on_disk import WrongSegment, read_segment, segment_name, segment_numbers
from tfraft.core.base import Base
from tfraft.core.effects import Save
from tfraft.errors import CorruptState, DataError
from tfraft.support.record import record

_DAMAGE_ERRORS: Final = (errno.ENOENT, errno.EIO)
"""Errors of the system that mean damage: the segment is gone, or the disk cannot read it."""

_NOT_IN_METADATA: Final = "it is in use, but missing from the metadata"


@record
class LoggedSave:
    """A save and its position in the log; or several consecutive saves joined into one (see `saves`)."""

    segment: int
    offset: int
    size: int
    save: Save


@record
class Torn:
    """A save that a crash interrupted: the bytes of a segment from `offset` to `end`."""

    segment: Segment
    offset: int
    end: int

    @property
    def place(self) -> str:
        """The size and the position, for messages."""
        return f"{self.end - self.offset} bytes at byte {self.offset} of {segment_name(self.segment.number)}"


@record
class LogEnd:
    """The position for the next record, and what precedes it."""

    segment: Segment
    offset: int
    previous: int
    """The checksum of the last record; 0 if there is none yet."""
    last_size: int
    """The size of the last record; 0 if there is none yet."""
    base: Base
    last_index: int


class LogReader:
    """Reads a log once. After the last save its attributes describe the whole log.

    With `decode_joined` consecutive saves can be joined, which takes far less time."""

    def __init__(self, files: LogFiles, directory: Path, metadata: Metadata, decode: Decode = decode_each) -> None:
        self.base = metadata.base
        self.last_index = metadata.base.index
        self.segments: list[Segment] = []
        self.torn: Torn | None = None
        self.ends: dict[int, int] = {}
        """The last index of the log at the end of each segment."""
        self._files = files
        self._directory = directory
        self._metadata = metadata
        self._decode = decode
        self._last: tuple[Segment, Records] | None = None
        self._offset = 0
        """The current offset in the segment that is being read."""
        # Set once the end of the log was found: the error to raise if any record follows.
        self._error_if_continued: CorruptLog | None = None

    @property
    def end(self) -> LogEnd:
        """The end of the log."""
        if self._last is None:
            return LogEnd(self.segments[0], FIRST_RECORD, 0, 0, self.base, self.last_index)
        segment, records = self._last
        last_size = records.end - records.offsets[-2]
        return LogEnd(segment, records.end, records.checksum, last_size, self.base, self.last_index)

    def saves(self) -> Iterator[LoggedSave]:
        """All saves in order. Raises `CorruptLog` at the first damage, and `DataError` if the system refuses to
        read."""
        directory = self._directory
        metadata = self._metadata
        with as_data_error(directory, "read"):
            last = max([metadata.last_segment, *segment_numbers(self._files, directory)])
        for number in range(metadata.first_segment, last + 1):
            with self._reading(number), open_descriptor(self._files, directory / segment_name(number)) as file:
                yield from self._saves_of(read_segment(self._files, file, metadata.log_id, number), file)
        self._check_end()

    def _saves_of(self, segment: Segment, file: int) -> Iterator[LoggedSave]:
        read: ReadAt = partial(self._files.read_at, file)
        self.segments.append(segment)
        self.ends[segment.number] = self.last_index
        self._offset = FIRST_RECORD
        for records in read_records(read, segment):
            self._check_continuity(segment, records)
            yield from self._saves_in(segment, records)
            self._last = segment, records
        self._end_segment(read, segment)

    def _saves_in(self, segment: Segment, records: Records) -> Iterator[LoggedSave]:
        offsets = records.offsets
        # Saves from before the base was set follow other rules, and must not be joined with later ones.
        base_segment, base_offset = self._metadata.place
        cut = bisect_left(offsets, base_offset) if segment.number == base_segment else 0
        before_base = records.bodies[:cut]
        after_base = records.bodies[cut:]
        position = 0
        try:
            for count, save in chain(self._decode(before_base), self._decode(after_base)):
                offset = offsets[position]
                position += count
                followed = self._advance_over(segment, offset, save)
                self._offset = offsets[position]
                yield LoggedSave(segment.number, offset, self._offset - offset, followed)
        except MalformedSave as error:
            raise self._damage(segment.number, str(error)) from error

    def _check_continuity(self, segment: Segment, records: Records) -> None:
        if self._error_if_continued is not None:
            raise self._error_if_continued
        if segment.number > self._metadata.last_segment:
            raise self._damage(segment.number, _NOT_IN_METADATA)
        if self._last is None:
            return
        end = self.end
        if records.previous != end.previous:
            name = segment_name(segment.number)
            raise self._damage(end.segment.number, f"records are missing from here to {name}", end.offset)

    def _advance_over(self, segment: Segment, offset: int, save: Save) -> Save:
        """Update base and last index, and return the part of `save` that still counts."""
        if (segment.number, offset) < self._metadata.place:
            save = self._adjust_to_base(save)
        if save.base is not None:
            self.base = save.base
            self.last_index = save.base.index
        if save.first_index:
            if save.first_index > self.last_index + 1:
                raise self._damage(segment.number, f"the next entry has index {save.first_index}")
            self.last_index = max(save.last_index, self.base.index)
        self.ends[segment.number] = self.last_index
        return save

    def _adjust_to_base(self, save: Save) -> Save:
        """The part of `save` that still counts, for a save that is older than the base in the metadata.

        If the save sets a base, that base is lower than the one in the metadata, and is replaced by it. If there is a
        gap before the entries of the save, the missing entries were in a deleted segment. The entries of the save are
        then dropped: the log no longer contained them when the base was set."""
        base = None if save.base is None else self._metadata.base
        last_index = self.last_index if base is None else base.index
        if save.first_index > last_index + 1:
            return Save(save.current_term, save.voted_for, base=base)
        return Save(save.current_term, save.voted_for, save.first_index, save.entries, base)

    def _end_segment(self, read: ReadAt, segment: Segment) -> None:
        """Check the data after the last valid record of a segment. If the log ends here, later segments must be
        empty."""
        segment_end = classify_segment_end(read, segment, self._offset)
        if segment_end.damage:
            raise self._error_if_continued or self._damage(segment.number, segment_end.damage)
        if segment_end.end > self._offset:
            if self._error_if_continued is not None:
                raise self._error_if_continued
            if segment.number > self._metadata.last_segment:
                raise self._damage(segment.number, _NOT_IN_METADATA)
            self.torn = Torn(segment, self._offset, segment_end.end)
            self._error_if_continued = self._damage(
                segment.number, "the record there is damaged, and a later segment is in use"
            )
        elif self._offset == FIRST_RECORD and self._error_if_continued is None:
            self._error_if_continued = self._damage(segment.number, "it has no record, and a later segment is in use")

    def _check_end(self) -> None:
        """Raise `CorruptLog` if synced records are missing at the end: a crash cannot cause that."""
        segment = self.end.segment.number
        offset = self.end.offset
        try:
            closed_at = read_end(self._files, self._directory, self._metadata.log_id)
        except CorruptState as error:
            raise self._damage(segment, f"it may have continued, since {error.damage}", offset) from error
        minimum_end = max(self._metadata.place, closed_at)
        if (segment, offset) < minimum_end:
            minimum_segment, minimum_offset = minimum_end
            reached = f"byte {minimum_offset} of {segment_name(minimum_segment)}"
            raise self._damage(segment, f"the log ends there, but it once reached {reached}", offset)

    @contextmanager
    def _reading(self, number: int) -> Iterator[None]:
        """Add segment and offset to any error."""
        self._offset = 0
        try:
            with as_data_error(self._directory / segment_name(number), "read"):
                yield
        except DataError as error:
            if isinstance(error.__cause__, OSError) and error.__cause__.errno in _DAMAGE_ERRORS:
                raise self._damage(number, f"it cannot be read: {reason_of(error.__cause__)}") from error
            raise
        except WrongSegment as error:
            raise self._damage(number, str(error)) from error

    def _damage(self, number: int, what: str, offset: int | None = None) -> CorruptLog:
        position = self._offset if offset is None else offset
        return CorruptLog(str(self._directory / segment_name(number)), position, self.last_index + 1, what)
