"""Trimming a log: whole segments are removed, and the base describes the last entry before the rest."""

import asyncio
from pathlib import Path

import pytest
from hypothesis import given

from tests.adapters.state.disks import DeletingFiles
from tests.adapters.state.oracle import Step, as_told, histories
from tests.adapters.state.wal_disks import DIRECTORY, VirtualLogFiles, found_in, opened_log
from tests.support.logged_saves import read_saves
from tests.support.recorder import eventually
from tests.support.systems import takes_long
from tfraft.adapters.state.log_files import LogFiles
from tfraft.adapters.state.wal.check import verify
from tfraft.adapters.state.wal.manager import WalStateManager
from tfraft.adapters.state.wal.metadata import LOG_ID_BYTES, Metadata
from tfraft.adapters.state.wal.recovery import create_log, open_log
from tfraft.adapters.state.wal.segments_on_disk import segment_numbers
from tfraft.core.base import Base
from tfraft.core.configuration import Configuration
from tfraft.core.effects import Save, Saved
from tfraft.core.entry import NO_ENTRIES, Entries, Entry, EntryKind
from tfraft.errors import StorageFailed, TfRaftError

VOTERS = Configuration.of(["n1", "n2"])


def row(index: int, term: int = 1) -> Entry:
    return Entry(term, EntryKind.COMMAND, b"%d " % index * 100)


def append(index: int, term: int = 1) -> Save:
    return Save(term, f"n{index}", index, Entries.of(row(index, term)))


def base_at(index: int, term: int = 1) -> Base:
    return Base(index, term, VOTERS, index // 2)


class Log:
    """A log of tiny segments, which is closed and opened between runs."""

    def __init__(self, *steps: Step) -> None:
        self.disk = VirtualLogFiles()
        self.do(*steps)

    def do(self, *steps: Step) -> None:
        """One run of a server: these saves, and trims to these bases."""
        writer = opened_log(self.disk, 512).writer
        for step in steps:
            if isinstance(step, Base):
                writer.trim(step)
            else:
                writer.append(step)
            writer.prepare()
        writer.close()

    @property
    def segments(self) -> list[int]:
        return segment_numbers(self.disk, DIRECTORY)

    @property
    def saved(self) -> Saved | None:
        return found_in(self.disk, 512)


def test_trimmed_log_has_the_entries_after_the_base_and_the_last_term_and_vote() -> None:
    log = Log(*map(append, range(1, 11)))
    assert log.segments == list(range(1, 12))
    log.do(base_at(6))
    assert log.saved == Saved(1, "n10", base_at(6), Entries.from_rows(map(row, range(7, 11))))
    # Each segment has one entry here, and none up to the base is left.
    assert log.segments == [7, 8, 9, 10, 11]


def test_segment_with_an_entry_above_the_base_is_kept_completely() -> None:
    log = Log(Save(1, None, 1, Entries.from_rows(map(row, range(1, 4)))), *map(append, range(4, 7)))
    before = log.segments
    log.do(base_at(2))
    assert log.segments == before
    assert log.saved == Saved(1, "n6", base_at(2), Entries.from_rows(map(row, range(3, 7))))
    log.do(base_at(3))
    assert log.segments == before[1:]


def test_current_segment_is_kept_for_its_term_and_vote() -> None:
    log = Log(*map(append, range(1, 5)), Save(7, "n3"))
    log.do(base_at(4))
    assert log.saved == Saved(7, "n3", base_at(4), NO_ENTRIES)
    log.do(append(5, 7))
    assert log.saved == Saved(7, "n5", base_at(4), Entries.of(row(5, 7)))


def test_later_base_overrides_that_of_an_earlier_save() -> None:
    log = Log(Save(1, None, base=base_at(0)), append(1), append(2), base_at(1))
    # The remaining segments contain everything, including the save with the old base.
    assert log.saved == Saved(1, "n2", base_at(1), Entries.of(row(2)))


def test_save_with_a_base_restarts_the_log_and_frees_earlier_segments() -> None:
    """For example when a follower installs a snapshot that conflicts with its log (§5.3)."""
    log = Log(*map(append, range(1, 9)), Save(3, "n2", base=base_at(5, 3)))
    assert log.saved == Saved(3, "n2", base_at(5, 3), NO_ENTRIES)
    assert log.segments == [8, 9]
    log.do(append(6, 3))
    assert log.saved == Saved(3, "n6", base_at(5, 3), Entries.of(row(6, 3)))


def test_entries_before_a_base_may_have_gaps() -> None:
    """The entries in between were in segments that are no longer needed and were removed."""
    small = [Save(1, None, index, Entries.of(Entry(1, EntryKind.NO_OP))) for index in range(1, 19)]
    log = Log(*small, Save(3, "n2", base=base_at(2, 3)), Save(3, "n2", 3, Entries.of(row(3, 3))))
    assert log.segments == [5, 6, 7]
    assert log.saved == Saved(3, "n2", base_at(2, 3), Entries.of(row(3, 3)))
    log.do(base_at(3, 3))
    assert log.saved == Saved(3, "n2", base_at(3, 3), NO_ENTRIES)


def test_segments_of_truncated_entries_are_removed_with_those_before() -> None:
    log = Log(*map(append, range(1, 9)), Save(2, None, 3, Entries.of(row(3, 2))), append(4, 2), append(5, 2))
    assert log.segments == list(range(1, 13))
    log.do(base_at(2))
    assert log.segments[0] == 3
    assert log.saved == Saved(2, "n5", base_at(2), Entries.of(row(3, 2), row(4, 2), row(5, 2)))
    # After the ninth segment the log had no entries above 3, though it had some before.
    log.do(base_at(3, 2))
    assert log.segments[0] == 10
    assert log.saved == Saved(2, "n5", base_at(3, 2), Entries.of(row(4, 2), row(5, 2)))


def test_trim_to_an_earlier_base_changes_nothing() -> None:
    log = Log(*map(append, range(1, 6)), base_at(3))
    before = log.disk.contents()
    log.do(base_at(3), base_at(2), base_at(0, 0))
    assert log.disk.contents() == before


def test_trim_beyond_the_last_entry_leaves_an_empty_log_after_the_base() -> None:
    """For example when a follower has installed a snapshot (§5.3)."""
    log = Log(*map(append, range(1, 4)))
    log.do(base_at(100, 5))
    assert log.saved == Saved(1, "n3", base_at(100, 5), NO_ENTRIES)
    log.do(append(101, 5), append(102, 5))
    assert log.saved == Saved(5, "n102", base_at(100, 5), Entries.of(row(101, 5), row(102, 5)))


def test_server_with_only_a_base_counts_as_having_run() -> None:
    log = Log(base_at(7, 2))
    assert log.saved == Saved(base=base_at(7, 2))
    log.do(append(8, 3))
    assert log.saved == Saved(3, "n8", base_at(7, 2), Entries.of(row(8, 3)))


@pytest.mark.parametrize(
    ("index", "what"),
    [
        (3, "a gap after the base of the log at 3: the next entry is 3"),
        (7, "a gap in the log: the last index is 5, the next entry is 7"),
    ],
)
def test_save_that_contradicts_the_base_raises_an_assertion_error(index: int, what: str) -> None:
    log = Log(*map(append, range(1, 6)), base_at(3))
    with pytest.raises(AssertionError, match=what):
        log.do(append(index))


def test_missing_segment_is_detected_after_a_trim() -> None:
    log = Log(*map(append, range(1, 9)), base_at(4))
    for number in log.segments:
        files = {path: data for path, data in log.disk.contents().items() if f"{number:010d}" not in path.name}
        with pytest.raises(TfRaftError, match=f"{number:010d}.wal is damaged at byte 0"):
            found_in(VirtualLogFiles(files), 512)


def test_trim_is_executed_in_order_with_saves_and_acknowledged(tmp_path: Path) -> None:
    async def run() -> list[TfRaftError | None]:
        manager = WalStateManager("n1", tmp_path, segment_size_bytes=512)
        manager.load()
        answers: list[TfRaftError | None] = []
        for index in range(1, 6):
            manager.save(append(index), answers.append)
        manager.trim(base_at(4), answers.append)
        manager.save(append(6), answers.append)
        manager.close()
        manager.trim(base_at(5), answers.append)
        await asyncio.sleep(0)
        return answers

    late, *answers = asyncio.run(run())
    assert isinstance(late, StorageFailed)
    assert answers == [None] * 7
    manager = WalStateManager("n1", tmp_path)
    assert manager.load() == Saved(1, "n6", base_at(4), Entries.of(row(5), row(6)))
    manager.close()
    # Offline, the saves are read as they were made.
    assert [logged.save.last_index for logged in read_saves(tmp_path)] == [5, 6]
    report = verify(tmp_path)
    assert (report.metadata.base.index, report.last_index, report.saves) == (4, 6, 2)


@takes_long
@given(histories(max_bytes=300))
def test_log_matches_the_model_after_any_saves_and_trims(runs: list[list[Step]]) -> None:
    log = Log()
    expected = Saved()
    for steps in runs:
        log.do(*steps)
        for step in steps:
            expected = as_told(expected, step)
        assert (log.saved or Saved()) == expected


MIB = 1 << 20


class CountingFiles(DeletingFiles):
    """The real disk; `freed` has the number of bytes of each truncation."""

    def __init__(self) -> None:
        super().__init__()
        self.freed = [0]

    def truncate(self, file, size):
        self.freed[-1] += self.size(file) - size
        super().truncate(file, size)

    def close(self, file):
        if self.is_deleted(file):
            self.freed[-1] += self.size(file)
        super().close(file)


def test_large_segments_are_deleted_in_steps_between_saves(tmp_path: Path) -> None:
    """Otherwise the next save waits for the deletion."""
    files = CountingFiles()
    metadata = Metadata("", "n1", bytes(LOG_ID_BYTES))
    create_log(files, tmp_path, metadata, 64 * MIB)
    writer = open_log(files, tmp_path, metadata, 64 * MIB).writer
    large = Entry(1, EntryKind.COMMAND, bytes(6 * MIB))
    for index in range(1, 9):
        writer.append(Save(1, None, index, Entries.of(large)))
        writer.prepare()
    for step in (base_at(8), *(append(index) for index in range(9, 16))):
        files.freed.append(0)
        writer.trim(step) if isinstance(step, Base) else writer.append(step)
        writer.prepare()
    writer.close()
    assert sum(files.freed[1:]) == 16 * MIB  # Before the trim, only empty segments were replaced.
    assert max(files.freed) == 8 * MIB


def test_space_of_large_segments_is_freed_without_further_saves(tmp_path):
    files = CountingFiles()

    async def run():
        log = WalStateManager("n1", tmp_path, files=files)
        log.load()
        for index in range(1, 13):
            save = Save(1, None, index, Entries.of(Entry(1, EntryKind.COMMAND, bytes(6 * MIB))))
            log.save(save, lambda error: None)
        log.trim(base_at(12), lambda error: None)
        await eventually(lambda: sum(files.freed) >= (16 + 32) * MIB)
        log.close()

    asyncio.run(run())


class ShrinkingDisk(LogFiles):
    free = 1 << 40

    def free_bytes(self, directory):
        return self.free


def test_segments_become_smaller_when_the_disk_fills_up(tmp_path):
    """Also the one that is being prepared: its zeros would use up the space that deletes need."""
    files, metadata = ShrinkingDisk(), Metadata("", "n1", bytes(LOG_ID_BYTES))
    create_log(files, tmp_path, metadata, 64 * MIB)
    writer = open_log(files, tmp_path, metadata, 64 * MIB).writer
    for index in range(1, 61):
        if (tmp_path / "0000000005.wal.new").exists():
            files.free = 20 * MIB
        writer.append(Save(1, None, index, Entries.of(Entry(1, EntryKind.COMMAND, bytes(MIB // 4)))))
        writer.prepare()
    writer.close()
    assert [path.stat().st_size // MIB for path in sorted(tmp_path.glob("*.wal"))][:5] == [1, 2, 4, 8, 1]
