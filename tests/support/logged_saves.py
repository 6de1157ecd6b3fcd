"""Reads the saves of a write-ahead log with their positions, so that tests can inspect or damage single records."""

from collections.abc import Iterator
from pathlib import Path

from tfraft.adapters.state.log_files import LogFiles
from tfraft.adapters.state.wal.reader import LoggedSave, LogReader
from tfraft.adapters.state.wal.recovery import read_metadata


def read_saves(directory: Path) -> Iterator[LoggedSave]:
    """All saves of the log, in order. Yields those before any damage, then raises `CorruptLog`."""
    files = LogFiles()
    metadata = read_metadata(files, directory)
    assert metadata is not None, f"{directory} has no log"
    return LogReader(files, directory, metadata).saves()
