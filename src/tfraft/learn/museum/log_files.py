"""Bugs in the files of the log and the snapshots, which show after a power failure or after damage (§3.8)."""

from pathlib import Path

from tfraft.adapters.state.files import Files, temporary_of
from tfraft.adapters.state.log_files import LogFiles
from tfraft.adapters.state.replay import Replay
from tfraft.adapters.state.snapshots import FileSnapshotStore, FileSnapshotWriter
from tfraft.adapters.state.snapshots_on_disk import StoredSnapshot
from tfraft.adapters.state.wal import reader as wal_reader
from tfraft.adapters.state.wal import recovery as wal_recovery
from tfraft.adapters.state.wal import segment as segment_module
from tfraft.adapters.state.wal import writer as wal_writer
from tfraft.adapters.state.wal.metadata import LogPosition
from tfraft.adapters.state.wal.reader import LogEnd
from tfraft.adapters.state.wal.segment import HEADER_BYTES, ReadAt, Segment, SegmentEnd, end_of_data
from tfraft.adapters.state.wal.writer import LogWriter
from tfraft.core.base import Base, Snapshot
from tfraft.core.effects import Save
from tfraft.learn.museum.disk_scripts import (
    a_bit_flips,
    a_sync_fails,
    only_the_process_ends,
    the_power_goes_and_some_sectors_are_there,
    the_power_goes_in_the_middle_of_a_write,
    the_power_goes_while_a_snapshot_is_taken,
)
from tfraft.learn.museum.exhibit import CLASSIC, Chapter
from tfraft.testing.simulator.machine.vfs import VirtualFiles

chapter = Chapter("Files, byte by byte")
exhibit = chapter.exhibit
also = chapter.also

correct_sync_data = VirtualFiles.sync_data
correct_install = FileSnapshotStore.install


# --- The end of the log ---


@exhibit(wal_reader, "classify_segment_end", "§3.8", "NuRaft 185", the_power_goes_in_the_middle_of_a_write)
def a_torn_end_is_taken_for_damage(read: ReadAt, segment: Segment, offset: int) -> SegmentEnd:
    """After a power failure during a write, the last record is incomplete. It was never acknowledged, so it can be
    removed. But the server takes it for a damaged disk, and refuses to start after each power failure."""
    end = end_of_data(read, offset, segment.size)
    return SegmentEnd(end, "the last record is incomplete" if end > offset else "")


@exhibit(wal_reader, "classify_segment_end", "§3.8", "NATS 7587", a_bit_flips)
def damage_is_taken_for_a_torn_end(read: ReadAt, segment: Segment, offset: int) -> SegmentEnd:
    """A record in the middle has a wrong checksum, and the log is truncated there, as after a power failure. But the
    later records were synced and acknowledged, and other servers rely on them. This is a damaged disk, and the server
    must not vote until the others have repaired its log."""
    return SegmentEnd(end_of_data(read, offset, segment.size))


@exhibit(segment_module, "record_size", "§3.8", CLASSIC, the_power_goes_and_some_sectors_are_there)
def a_length_may_be_torn(length: int) -> int:
    """Records follow each other without gaps, so some headers lie across two sectors, and a power failure may write
    only one of them. The rest still looks like a valid length, so it is unknown where the record ends and whether
    another one follows."""
    return HEADER_BYTES + length + 8


@also(a_length_may_be_torn, wal_writer, "record_size")
def a_record_takes_no_more_than_it_needs(length: int) -> int:
    """The second part of this bug: the writer uses the same size."""
    return a_length_may_be_torn(length)


@exhibit(
    wal_recovery, "_rewrite_last_record", "§3.8", "etcd and others, after the fsyncgate of 2018", only_the_process_ends
)
def what_is_read_at_the_start_is_taken_for_durable(files: LogFiles, directory: Path, end: LogEnd) -> None:
    """A process was killed before its last sync. After the restart, it reads the record from the page cache, and relies
    on it, for example on a vote. A power failure can still destroy that record, so it must be synced first."""


# --- The way to the disk ---


@exhibit(VirtualFiles, "sync_data", "§3.8", "PostgreSQL and others: fsyncgate, 2018", a_sync_fails)
def a_sync_that_failed_is_tried_again(self: VirtualFiles, file: int) -> None:
    """A sync fails, the server repeats it, and the second one succeeds. But the operating system has marked the pages
    as clean after the error, so the second sync had nothing to write. After such an error, only a restart shows what is
    on disk."""
    try:
        correct_sync_data(self, file)
    except OSError:
        correct_sync_data(self, file)


@exhibit(VirtualFiles, "sync_directory", "§3.8", "etcd 6378", the_power_goes_while_a_snapshot_is_taken)
def a_directory_is_not_synced(self: VirtualFiles, directory: Path) -> None:
    """The contents of the file are synced, but its directory entry is not. After a power failure, the file does not
    exist."""


@exhibit(wal_writer, "replace_file", "§3.8", "ext4 and many editors, 2009", the_power_goes_while_a_snapshot_is_taken)
def a_file_gets_its_name_before_it_is_synced(files: Files, path: Path, data: bytes) -> None:
    """A new file replaces the old one by a rename, before its contents are synced. If the rename reaches the disk
    first, a power failure leaves an empty file, and the old one is lost."""
    file = files.create(temporary_of(path))
    files.write(file, data)
    files.close(file)
    files.rename(temporary_of(path), path)
    files.sync_directory(path.parent)


@exhibit(LogWriter, "_set_base", "§5.1", CLASSIC, the_power_goes_while_a_snapshot_is_taken)
def files_are_removed_before_it_is_noted(self: LogWriter, base: Base, place: LogPosition, first_segment: int) -> None:
    """When the log is trimmed, the old files are deleted first, and the new beginning is recorded later. After a power
    failure between the two, a part of the log seems to be missing."""
    for number in range(self.metadata.first_segment, first_segment):
        self._files.remove(self._path(number))
        del self._last_index_by_segment[number]
    self._files.sync_directory(self._directory)
    self._write_metadata(self.metadata.with_base(base, place, first_segment))
    self._base = base


# --- Snapshots ---


@exhibit(Replay, "apply", "§5.1", "etcd 22443", the_power_goes_while_a_snapshot_is_taken)
def replay_brings_back_what_a_snapshot_has_replaced(self: Replay, save: Save) -> None:
    """After trimming, the first file of the log still contains older records. When they are replayed from the
    beginning, they are applied again after a snapshot that already includes them."""
    self.current_term = save.current_term
    self.voted_for = save.voted_for
    if save.base is not None:
        self.base = save.base
        self._truncate_to(0)
    if save.first_index:
        self._truncate_to(max(save.first_index - self.base.index - 1, 0))
        self._terms.extend(save.entries.terms)
        self._kinds += save.entries.kinds
        self._data += save.entries.data


@exhibit(FileSnapshotStore, "install", "§5.1", CLASSIC, the_power_goes_while_a_snapshot_is_taken)
def the_old_snapshot_goes_before_the_new_one_is_there(
    self: FileSnapshotStore, writer: FileSnapshotWriter, file: int, temporary: Path, stored: StoredSnapshot
) -> Snapshot:
    """To save space, the old snapshot is deleted first. If a power failure comes before the new one is complete, there
    is no snapshot, and the log before it was trimmed long ago."""
    for path in self._existing().values():
        self._files.remove(path)
    self._files.sync_directory(self._directory)
    return correct_install(self, writer, file, temporary, stored)


@exhibit(FileSnapshotStore, "install", "§5.1", CLASSIC, the_power_goes_while_a_snapshot_is_taken)
def a_snapshot_is_not_synced(
    self: FileSnapshotStore, writer: FileSnapshotWriter, file: int, temporary: Path, stored: StoredSnapshot
) -> Snapshot:
    """Syncing a large snapshot takes long, so it is left to the operating system. But the log that the snapshot
    replaces is deleted immediately."""
    self._files.rename(temporary, stored.path)
    self._files.sync_directory(self._directory)
    self._open(stored)
    self._writers.discard(writer)
    self._files.close(file)
    self._remove_older()
    return stored.snapshot
