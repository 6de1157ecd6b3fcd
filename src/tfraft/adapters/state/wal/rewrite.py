"""Replacing the files of a server by a new log that has all their usable data.

The new log is first completed in `new-log/`. While that directory exists, it is the only source of a recovery, so the
remaining steps can be repeated after a crash. All steps stay in the directory of the log, which may be a mount point.
"""

import os
import shutil
from collections.abc import Iterator
from contextlib import closing
from dataclasses import replace
from itertools import count
from pathlib import Path
from typing import Final

from tfraft.adapters.state.files import as_data_error, temporary_of
from tfraft.adapters.state.log_files import LogFiles
from tfraft.adapters.state.snapshots_on_disk import snapshots_in
from tfraft.adapters.state.wal.manager import SEGMENT_SIZE_BYTES
from tfraft.adapters.state.wal.metadata import LOG_ID_BYTES, Metadata
from tfraft.adapters.state.wal.recovery import create_log, open_log
from tfraft.adapters.state.wal.repair import NO_NOTE, damaged_directories, latest_configuration, write_note
from tfraft.adapters.state.wal.saves import encode_save
from tfraft.adapters.state.wal.segment import WINDOW
from tfraft.adapters.state.wal.segments_on_disk import (
    END_NAME,
    METADATA_NAME,
    NEW_LOG_NAME,
    REPAIR_NAME,
    segment_name,
    segment_numbers,
)
from tfraft.adapters.state.wal.usable import UsableLog
from tfraft.core.configuration import ServerId
from tfraft.core.effects import Save, Saved
from tfraft.core.entry import Entries

_SAVE_BYTES: Final = 64 << 10
_SPARE_BYTES: Final = 4 << 20
"""Space for the unused part of the last segment, for the next segment, and for the small files."""


def space_for_new_log(files: LogFiles, log: UsableLog) -> int:
    """The free bytes that are enough to replace the files by `log`, if the file system has hard links."""
    size_bytes = sum(len(encode_save(save)) for save in _saves_of(log.load(files)))
    # A save that does not fit into a segment leaves the rest of it unused, which is less than the size of that save.
    return 2 * size_bytes + _SPARE_BYTES


def prepare_new_log(files: LogFiles, directory: Path, log: UsableLog, server_id: ServerId) -> None:
    """Write `log` to `new-log/`, durably, unless it is from there. If the disk is full, nothing is changed."""
    new = directory / NEW_LOG_NAME
    unfinished = temporary_of(new)
    shutil.rmtree(unfinished, ignore_errors=True)
    with as_data_error(directory, "written"):
        try:
            if not new.exists():
                _write_log(files, unfinished, log, server_id)
                unfinished.rename(new)
            files.sync_directory(directory)
        finally:
            shutil.rmtree(unfinished, ignore_errors=True)


def install_new_log(files: LogFiles, directory: Path) -> Path:
    """Replace the files in `directory` by those in `new-log/`, durably. Returns where the old files are now."""
    new = directory / NEW_LOG_NAME
    unfinished = temporary_of(new)
    with as_data_error(directory, "written"):
        old = _move_old_files(files, directory)
        for path in _files_of_log(files, new):
            _link_or_copy(files, path, directory)
        files.sync_directory(directory)
        new.rename(unfinished)
        files.sync_directory(directory)
        shutil.rmtree(unfinished)
    return old


def _write_log(files: LogFiles, directory: Path, log: UsableLog, server_id: ServerId) -> None:
    saved = log.load(files)
    files.make_directory(directory)
    if log.snapshot is not None:
        _link_or_copy(files, log.snapshot.path, directory)
    if incarnation := latest_configuration(saved).incarnation_of(server_id):
        write_note(files, directory, replace(NO_NOTE, incarnation=incarnation))
    metadata = Metadata(log.cluster_id, server_id, os.urandom(LOG_ID_BYTES))
    create_log(files, directory, metadata, SEGMENT_SIZE_BYTES)
    with closing(open_log(files, directory, metadata, SEGMENT_SIZE_BYTES).writer) as writer:
        for save in _saves_of(saved):
            writer.append(save)


def _saves_of(saved: Saved) -> Iterator[Save]:
    """`saved` in saves of moderate size: a save is read into memory as a whole, and lost as a whole."""
    yield Save(saved.current_term, None, base=saved.base)
    rows = []
    size_bytes = 0
    last_index = saved.base.index + len(saved.entries)
    for index, entry in enumerate(saved.entries, saved.base.index + 1):
        rows.append(entry)
        size_bytes += len(entry.data)
        if size_bytes >= _SAVE_BYTES or index == last_index:
            yield Save(saved.current_term, None, index + 1 - len(rows), Entries.from_rows(rows))
            rows = []
            size_bytes = 0


def _move_old_files(files: LogFiles, directory: Path) -> Path:
    candidates = (directory / f"before-recovery-{number}" for number in count(1))
    target = next(path for path in candidates if not path.exists())
    files.make_directory(target)
    files.sync_directory(directory)
    for path in [*_files_of_log(files, directory), *damaged_directories(files, directory).values()]:
        path.rename(target / path.name)
    files.sync_directory(target)
    return target


def _files_of_log(files: LogFiles, directory: Path) -> list[Path]:
    """The files that a server reads at its start."""
    names: list[str] = [name for name in (METADATA_NAME, END_NAME, REPAIR_NAME) if name in files.names(directory)]
    names += map(segment_name, segment_numbers(files, directory))
    return [directory / name for name in names] + list(snapshots_in(files, directory, "").values())


def _link_or_copy(files: LogFiles, source: Path, directory: Path) -> None:
    """A link needs no space, but not every file system has links."""
    try:
        os.link(source, directory / source.name)
    except OSError:
        file = files.create(directory / source.name)
        try:
            with source.open("rb") as stream:
                while piece := stream.read(WINDOW):
                    files.write(file, piece)
            files.sync(file)
        finally:
            files.close(file)
