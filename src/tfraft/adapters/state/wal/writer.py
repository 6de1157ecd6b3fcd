"""Writing a write-ahead log: each save is one record, one write and one sync. Used by one thread at a time.

`__init__.py` defines segments and the base. Segments are filled with zeros before they are used: after each save, the
writer adds some zeros to the next segment.

After any error a writer must not be used again: the contents of the disk are unknown until they are read again.

Writes to an open file still succeed after it was deleted or moved, but a restart would not find them. So after a
sync, the writer checks that the path of the segment still leads to the same file, and that the record of the previous
check is still there: an older copy may have been written over the file. Before it creates, renames or deletes a file,
it also checks that the directory is still its own (see `own_directory.py`).
"""

import errno
from dataclasses import replace
from math import inf
from pathlib import Path
from time import monotonic
from typing import Final

from tfraft.adapters.state.files import replace_file
from tfraft.adapters.state.log_files import FREED_AT_ONCE_BYTES, LogFiles, free_some
from tfraft.adapters.state.wal.end import write_end
from tfraft.adapters.state.wal.metadata import FORMAT, LogPosition, Metadata
from tfraft.adapters.state.wal.reader import LogEnd
from tfraft.adapters.state.wal.saves import encode_save
from tfraft.adapters.state.wal.segment import FIRST_RECORD, HEADER_BYTES, SECTOR, Segment, encode_record, record_size
from tfraft.adapters.state.wal.segments_on_disk import (
    METADATA_NAME,
    Preparation,
    prepare_segment,
    read_segment,
    segment_name,
)
from tfraft.core.base import Base
from tfraft.core.effects import Save
from tfraft.core.entry import EntryKind

SMALLEST_SEGMENT_BYTES: Final = 1 << 20
"""Size of the first segment. Each is twice as large as the one before, up to the configured size. Filling 64 MiB with
zeros takes 60 to 150 ms, but 1 MiB takes only 1 ms. So a new server starts at once, and a small one uses little disk
space."""

MIN_ZEROS: Final = 16 << 10
"""Minimum number of zeros written in advance after each save: this takes far less time than a sync."""

LARGE_SAVE_BYTES: Final = 256 << 10
"""After a save of this size, space is only allocated (`fallocate`). The sync of a later save must then update the
metadata of the file, too. On ext4, that costs as much as writing 128 KiB of zeros in advance."""

SHARE_OF_FREE_SPACE: Final = 16
"""A new segment takes at most the free space divided by this number, so that a nearly full disk still has room for
deletes, and for the snapshot after them."""

CHECK_EVERY_S: Final = 0.05
CHECKS_IN_A_ROW: Final = 100
"""After this many saves in quick succession, the segment is checked only every `CHECK_EVERY_S`. Checking each save took
3 to 5 % of the processor time of busy servers."""
PAUSE_S: Final = 0.01
"""If this time has passed since the previous save, the segment is always checked."""
LIST_EVERY_S: Final = 1.0
"""At most this often, a save also checks that the other files of the log still exist."""


def segment_size(number: int, largest: int) -> int:
    """The size of segment `number`, at most `largest`."""
    doublings = min(number - 1, 40)  # Limited only to avoid huge integers.
    return min(largest, SMALLEST_SEGMENT_BYTES << doublings)


def _missing_file_error(name: str) -> OSError:
    return OSError(errno.ENOENT, f"{name} or its directory was deleted, moved or replaced")


class LogWriter:
    """Appends to the log that ends at `end`. `ends` has the last index of the log at the end of each segment."""

    def __init__(
        self,
        files: LogFiles,
        directory: Path,
        metadata: Metadata,
        end: LogEnd,
        ends: dict[int, int],
        largest_segment: int,
    ) -> None:
        self.metadata = metadata
        self._files = files
        self._directory = directory
        self._largest_segment = largest_segment
        self._last_index_by_segment = ends
        self._base = end.base
        self._last_index = end.last_index
        self._segment = end.segment
        self._offset = end.offset
        self._last_checksum = end.previous
        self._last_size = end.last_size
        self._preparation: Preparation | None = None
        self._unchecked_zeros = 0
        # Open files of large deleted segments. Their space is freed in steps, since a save would have to wait for all
        # of it.
        self._deleted_files: list[int] = []
        self._file = files.open(self._path(end.segment.number))
        self._note_identity()
        self.own_directory = files.watch(directory)
        self._listed_at = monotonic()
        self._check_at = -inf
        self._saved_at = -inf

    def append(self, save: Save) -> None:
        """Make `save` durable: write it as one record, and sync the file.

        Further writes are needed only in rare cases: for a new segment, a new format, or a new base."""
        if save.base is None:
            base = self._base
            last_index = self._last_index
        else:
            # A snapshot from the leader replaces the whole log, which now continues after the new base (§5.1).
            base = save.base
            last_index = base.index

        # A save that changes only the term or the vote has a `first_index` of 0.
        if save.first_index:
            assert save.first_index <= last_index + 1, (
                f"a gap in the log: the last index is {last_index}, the next entry is {save.first_index}"
            )
            assert save.first_index > base.index, (
                f"a gap after the base of the log at {base.index}: the next entry is {save.first_index}"
            )
            last_index = save.last_index

        # Older releases cannot read a VERSION entry. The new format makes them refuse the log (see `metadata.py`).
        if self.metadata.format < FORMAT and EntryKind.VERSION in save.entries.kinds:
            self._check_segment()
            self._write_metadata(replace(self.metadata, format=FORMAT))

        body = encode_save(save)
        size = record_size(len(body))
        if self._offset + size > self._segment.size:
            self._begin_segment(size)

        # Each record contains the checksum of the previous one, so that a missing record is detected.
        record, self._last_checksum = encode_record(self._segment, self._offset, body, self._last_checksum)
        self._files.write_at(self._file, self._offset, record)
        self._files.sync_data(self._file)  # From here on, the save survives a crash.
        self._check_files(record)  # Raises if the log was deleted or replaced while it was open.

        record_offset = self._offset
        self._offset += size
        self._last_size = size
        self._last_index = last_index
        self._last_index_by_segment[self._segment.number] = last_index
        if save.base is not None:
            # Everything before this record is obsolete.
            position = self._segment.number, record_offset
            self._set_base(base, position, first_segment=self._segment.number)

    def prepare(self) -> None:
        """Continue to prepare the next segment and to free the space of deleted ones.

        Call it after each save, once `on_saved` was called."""
        self.free_removed()
        if self.metadata.last_segment > self._segment.number:
            return
        if self._preparation is not None and self._has_become_too_large(self._preparation.segment):
            self.own_directory.check()
            self._preparation.discard()
            self._preparation = None
        if self._preparation is None:
            segment = self._new_segment(self._segment.number + 1)
            self._preparation = Preparation(self._files, self._directory, segment, self.own_directory)
        # At this rate the next segment is ready when the current one is half full.
        zeros = max(MIN_ZEROS, 2 * self._last_size * self._preparation.segment.size // self._segment.size)
        self._unchecked_zeros += zeros
        self._continue_preparation(self._preparation, zeros)

    @property
    def has_removed(self) -> bool:
        """Whether deleted segments still take up space."""
        return bool(self._deleted_files)

    def free_removed(self) -> None:
        """Free some of the space of deleted segments."""
        if self._deleted_files and free_some(self._files, self._deleted_files[-1]):
            self._deleted_files.pop()

    def trim(self, base: Base) -> None:
        """Make the log begin after `base`, durably, and delete segments without later entries.

        A base that is not above the current one changes nothing. Later entries are kept: if they conflict with the
        base, a save must remove them first."""
        if base.index <= self._base.index:
            return
        self._check_segment()
        # If the log had no entries above the base at the end of a segment, all such entries are in later segments.
        # The current segment is always kept, because its last record has the term and the vote.
        first_segment = self.metadata.first_segment
        for number, last_index in self._last_index_by_segment.items():
            if last_index <= base.index and number < self._segment.number:
                first_segment = max(first_segment, number + 1)
        self._last_index = max(self._last_index, base.index)
        position = self._segment.number, self._offset
        self._set_base(base, position, first_segment)

    def record_end(self) -> None:
        """Record durably where the log ends: if it is shorter at the next start, it is damaged."""
        if self._last_size:
            self._check_segment()
            self.own_directory.check()
            write_end(self._files, self._directory, self.metadata.log_id, (self._segment.number, self._offset))

    def close(self) -> None:
        """Close the files."""
        self.own_directory.close()
        if self._preparation is not None:
            self._preparation.close()
        for file in [*self._deleted_files, self._file]:
            self._files.close(file)

    def _set_base(self, base: Base, position: LogPosition, first_segment: int) -> None:
        """Record in the metadata that `base` was set at `position`, then delete the segments before `first_segment`."""
        dropped = range(self.metadata.first_segment, first_segment)
        self._write_metadata(self.metadata.with_base(base, position, first_segment))
        self._base = base
        for number in dropped:
            self.own_directory.check()
            if segment_size(number, self._largest_segment) > FREED_AT_ONCE_BYTES:
                self._deleted_files.append(self._files.open(self._path(number)))
            self._files.remove(self._path(number))
            del self._last_index_by_segment[number]
        self._files.sync_directory(self._directory)

    # --- Missing files ---

    def _note_identity(self) -> None:
        self._current_path = self._path(self._segment.number)
        self._identity = self._files.identity(self._current_path)
        self._last_header = 0, b""

    def _check_files(self, record: bytes) -> None:
        """Make the checks that are due, now that `record` is written at the current offset."""
        now = monotonic()
        if now - self._saved_at >= PAUSE_S:
            self._check_at = min(self._check_at, now)
        self._saved_at = now
        if now >= self._check_at:
            # Like a token bucket: each check moves the next one by an interval, and unused intervals accumulate.
            self._check_at = max(self._check_at, now - CHECKS_IN_A_ROW * CHECK_EVERY_S) + CHECK_EVERY_S
            self._check_segment()
            self._last_header = self._offset, record[:HEADER_BYTES]
        if now - self._listed_at >= LIST_EVERY_S:
            self._check_other_files()

    def _check_segment(self) -> None:
        offset, header = self._last_header
        if self._files.identity(self._current_path) != self._identity:
            raise _missing_file_error(self._current_path.name)
        if header and self._files.read_at(self._file, offset, len(header)) != header:
            raise _missing_file_error(self._current_path.name)

    def _check_other_files(self) -> None:
        self._listed_at = monotonic()
        self.own_directory.check()
        names = self._files.names(self._directory)
        numbers = range(self.metadata.first_segment, self.metadata.last_segment + 1)
        for name in (METADATA_NAME, *map(segment_name, numbers)):
            if name not in names:
                raise _missing_file_error(name)

    # --- Segments ---

    def _path(self, number: int) -> Path:
        return self._directory / segment_name(number)

    def _new_segment(self, number: int, record_bytes: int = 0) -> Segment:
        """A new segment with room for a record of this size."""
        needed = FIRST_RECORD + record_bytes
        needed += -needed % SECTOR  # Round up: a segment is a whole number of sectors.
        size = min(segment_size(number, self._largest_segment), self._max_new_segment_bytes())
        return Segment(self.metadata.log_id, number, max(size, needed))

    def _max_new_segment_bytes(self) -> int:
        share = self._files.free_bytes(self._directory) // SHARE_OF_FREE_SPACE
        return max(SMALLEST_SEGMENT_BYTES, share - share % SMALLEST_SEGMENT_BYTES)

    def _has_become_too_large(self, segment: Segment) -> bool:
        """Whether the disk has filled up since the preparation of `segment` began. Checks only after each MiB of
        zeros."""
        if self._unchecked_zeros < SMALLEST_SEGMENT_BYTES:
            return False
        self._unchecked_zeros = 0
        return segment.size > 4 * self._max_new_segment_bytes()

    def _begin_segment(self, record_bytes: int) -> None:
        """Switch to a segment that has room for the next record.

        If the current one has no records yet, it is replaced by a larger one: only the last segment may be empty."""
        self._check_segment()
        has_records = self._offset > FIRST_RECORD
        number = self._segment.number + 1 if has_records else self._segment.number
        if self._preparation is not None:
            self._continue_preparation(self._preparation, self._preparation.segment.size)
        file, segment = self._open_large_enough(number, record_bytes)
        self._files.close(self._file)
        self._file = file
        self._segment = segment
        self._offset = FIRST_RECORD
        self._note_identity()
        self._last_index_by_segment[number] = self._last_index

    def _open_large_enough(self, number: int, record_bytes: int) -> tuple[int, Segment]:
        if number <= self.metadata.last_segment:
            file, segment = self._open(number)
            if segment.size >= FIRST_RECORD + record_bytes:
                return file, segment
            self._files.close(file)
        prepare_segment(self._files, self._directory, self._new_segment(number, record_bytes), self.own_directory)
        self._record_segment(number)
        return self._open(number)

    def _open(self, number: int) -> tuple[int, Segment]:
        file = self._files.open(self._path(number))
        try:
            return file, read_segment(self._files, file, self.metadata.log_id, number)
        except BaseException:
            self._files.close(file)
            raise

    def _continue_preparation(self, preparation: Preparation, count: int) -> None:
        """Add `count` zeros to the next segment."""
        if preparation.step(count, may_allocate=self._last_size >= LARGE_SAVE_BYTES):
            self._preparation = None
            self._record_segment(preparation.segment.number)

    def _record_segment(self, number: int) -> None:
        """Record this segment in the metadata. This happens before it is used, so that a missing segment is noticed."""
        if number > self.metadata.last_segment:
            self._write_metadata(self.metadata.with_last_segment(number))

    def _write_metadata(self, metadata: Metadata) -> None:
        self.own_directory.check()
        replace_file(self._files, self._directory / METADATA_NAME, metadata.encode())
        self.metadata = metadata
