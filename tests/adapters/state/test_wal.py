"""The files of a write-ahead log: their names, modes and sizes, and leftovers of a crash."""

import errno
import os
import stat
from pathlib import Path

import pytest

from tests.adapters.state.wal_disks import MARK
from tests.adapters.state.wal_runs import SMALL, STORED
from tests.support.state_runs import contents, entry, loaded, saves
from tests.support.systems import needs_unix
from tfraft.adapters.state import log_files
from tfraft.adapters.state.log_files import LogFiles
from tfraft.adapters.state.wal.manager import WalStateManager
from tfraft.core.base import Base
from tfraft.core.configuration import Configuration
from tfraft.core.effects import Save, Saved
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.errors import SettingError
from tfraft.ports import TimesSaves


@needs_unix("Windows has no modes of files")
def test_wal_directories_and_files_are_private_to_their_owner(tmp_path: Path) -> None:
    directory = tmp_path / "new" / "deeper"
    large = Save(1, "n1", 3, Entries.of(Entry(1, EntryKind.COMMAND, bytes(5000))))
    saves(WalStateManager("n1", directory, segment_size_bytes=4096), SMALL, large)
    modes = {path.name: stat.S_IMODE(path.stat().st_mode) for path in (directory, *directory.iterdir())}
    assert modes == {
        "deeper": 0o700,
        "LOCK": 0o600,
        "metadata.json": 0o600,
        "end.json": 0o600,
        "0000000001.wal": 0o600,
        "0000000002.wal": 0o600,
        "0000000003.wal": 0o600,
    }


def test_wal_tells_how_long_its_last_save_took(tmp_path):
    manager = WalStateManager("n1", tmp_path)
    saves(manager, SMALL)
    assert isinstance(manager, TimesSaves)
    assert manager.last_save_s > 0


def test_segment_size_doubles_up_to_its_maximum(tmp_path: Path) -> None:
    """A new server starts quickly, and a small one needs little disk space."""
    manager = WalStateManager("n1", tmp_path, segment_size_bytes=4 << 20)
    size = 600 << 10
    entries = [Entries.of(Entry(1, EntryKind.COMMAND, bytes(size))) for _ in range(20)]
    assert saves(manager, *(Save(1, "n1", index, run) for index, run in enumerate(entries, 1))) == [None] * 20
    sizes = [path.stat().st_size >> 20 for path in sorted(tmp_path.glob("*.wal"))]
    assert sizes == [1, 2, 4, 4, 4, 4]


class CountsZeros(LogFiles):
    zeros = 0

    def write(self, file, data):
        self.zeros += data.count(0)
        super().write(file, data)


def zeros_written_for(directory, sizes):
    """Save entries of these sizes, check that they are loaded again, and count the zeros after the first segment."""
    files, runs = CountsZeros(), [Entries.of(entry(b"x" * size)) for size in sizes]
    saves(WalStateManager("n1", directory, files=files), *(Save(1, "n1", *row) for row in enumerate(runs, 1)))
    assert loaded(WalStateManager("n1", directory)).entries == Entries.from_rows([run[0] for run in runs])
    return files.zeros - (1 << 20)


@pytest.mark.skipif(not hasattr(os, "posix_fallocate"), reason="this system has no fallocate")
def test_space_for_large_saves_is_not_written_twice(tmp_path):
    assert zeros_written_for(tmp_path, [300_000] * 20) < 100_000


def test_space_for_small_saves_is_written_in_advance_also_between_large_ones(tmp_path):
    assert zeros_written_for(tmp_path, [300_000, 100, 100, 100] * 20) > 200_000


@pytest.mark.parametrize("error", [errno.EOPNOTSUPP, errno.EINVAL, None])
def test_zeros_are_written_if_space_cannot_be_allocated(tmp_path, monkeypatch, error):
    def refuse(*_):
        raise OSError(error, "not supported")

    monkeypatch.setattr(os, "posix_fallocate", refuse, raising=False)
    if error is None:
        monkeypatch.delattr(os, "posix_fallocate")
    assert zeros_written_for(tmp_path, [300_000] * 20) > 3_000_000


def test_save_larger_than_a_segment_gets_its_own_segment(tmp_path: Path) -> None:
    large = Entries.of(Entry(1, EntryKind.COMMAND, b"\xf0" * (3 << 20)))
    script = [Save(1, "n1", 1, large), Save(1, "n1", 2, SMALL.entries), Save(1, "n1", 4, large)]
    assert saves(WalStateManager("n1", tmp_path, segment_size_bytes=1 << 20), *script) == [None] * 3
    found = loaded(WalStateManager("n1", tmp_path))
    assert found == Saved(1, "n1", entries=Entries.from_rows([*large, *SMALL.entries, *large]))


def test_save_is_written_completely_despite_partial_writes(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    write = log_files.pwrite
    monkeypatch.setattr(log_files, "pwrite", lambda file, data, offset: write(file, data[:100], offset))
    entry = Entries.of(Entry(1, EntryKind.COMMAND, bytes(range(256)) * 4))
    assert saves(WalStateManager("n1", tmp_path), Save(1, "n1", 1, entry)) == [None]
    assert loaded(WalStateManager("n1", tmp_path)) == Saved(1, "n1", entries=entry)


def test_next_segment_is_finished_first_if_it_is_needed_early(tmp_path: Path) -> None:
    size = 1 << 20
    runs = [Entries.of(Entry(1, EntryKind.COMMAND, b"x" * length)) for length in (10, size - 200, 10)]
    script = [Save(1, None, index, run) for index, run in enumerate(runs, 1)]
    assert saves(WalStateManager("n1", tmp_path, segment_size_bytes=size), *script) == [None] * 3
    found = loaded(WalStateManager("n1", tmp_path))
    assert found == Saved(1, None, entries=Entries.from_rows(entry for run in runs for entry in run))
    assert [path.stat().st_size for path in sorted(tmp_path.glob("*.wal"))] == [size] * 3


@pytest.mark.parametrize("size", [0, -512, 511, 513])
def test_segment_size_that_is_not_a_multiple_of_the_sector_size_is_refused(tmp_path: Path, size: int) -> None:
    with pytest.raises(SettingError, match=f"segment_size_bytes must be a multiple of 512, not {size}"):
        WalStateManager("n1", tmp_path, segment_size_bytes=size)


def test_segment_size_may_change_between_runs(tmp_path: Path) -> None:
    expected: list[Entry] = []
    for size in (512, 4096, 1024, 512):
        entries = [Entry(1, EntryKind.COMMAND, b"%d" % size * 100) for _ in range(5)]
        script = [Save(1, None, len(expected) + place, Entries.of(each)) for place, each in enumerate(entries, 1)]
        assert saves(WalStateManager("n1", tmp_path, segment_size_bytes=size), *script) == [None] * 5
        expected += entries
    assert loaded(WalStateManager("n1", tmp_path)) == Saved(1, None, entries=Entries.from_rows(expected))


def test_incomplete_files_of_a_crash_are_removed(directory: Path) -> None:
    for name in ("0000000002.wal.new", "metadata.json.new", "end.json.new"):
        (directory / name).write_bytes(b"half of a f")
    (directory / "notes.txt").write_text("mine")
    assert loaded(WalStateManager("n1", directory)) == STORED
    assert sorted(contents(directory)) == ["0000000001.wal", "end.json", "metadata.json", "notes.txt"]


def test_incomplete_log_directory_is_created_again(tmp_path: Path) -> None:
    loaded(WalStateManager("n1", tmp_path))
    (tmp_path / "metadata.json").unlink()
    assert saves(WalStateManager("n1", tmp_path), SMALL) == [None]
    assert loaded(WalStateManager("n1", tmp_path)) == STORED


def test_log_marker_is_random_unless_it_is_given(tmp_path: Path) -> None:
    logs = []
    for name in ("a", "b"):
        loaded(WalStateManager("n1", tmp_path / name))
        logs.append(contents(tmp_path / name)["0000000001.wal"])
    assert logs[0] != logs[1]
    loaded(WalStateManager("n1", tmp_path / "c", mark=MARK))
    assert MARK in contents(tmp_path / "c")["0000000001.wal"]


def test_configuration_of_a_new_cluster_is_loaded_after_a_restart(tmp_path: Path) -> None:
    base = Base(0, 0, Configuration.of({"n1": "h:1"}))
    assert saves(WalStateManager("n1", tmp_path), Save(0, None, base=base)) == [None]
    assert loaded(WalStateManager("n1", tmp_path)) == Saved(base=base)
