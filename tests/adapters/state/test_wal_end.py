"""A log that was closed has a recorded end: data missing before it are damage, not the result of a crash."""

import asyncio

import pytest

from tests.support.state_runs import entries, loaded, saves
from tfraft.adapters.state.log_files import LogFiles
from tfraft.adapters.state.wal.manager import WalStateManager
from tfraft.adapters.state.wal.segment import FIRST_RECORD, CorruptLog
from tfraft.adapters.state.wal.usable import usable_log
from tfraft.core.base import Base
from tfraft.core.configuration import Configuration
from tfraft.core.effects import Save, Saved

FIRST = Save(1, "n1", 1, entries(1, b"first"))
SECOND = Save(2, "n1", 2, entries(2, b"second"))
THIRD = Save(3, None, 3, entries(3, b"third"))
SEGMENT = "0000000001.wal"


def used(directory):
    """The number of bytes used in the segment."""
    return len((directory / SEGMENT).read_bytes().rstrip(b"\0"))


def zero_from(directory, offset):
    path = directory / SEGMENT
    text = path.read_bytes()
    path.write_bytes(text[:offset].ljust(len(text), b"\0"))


@pytest.fixture
def closed(tmp_path):
    """A log with two saves after a clean shutdown, and the position of the second one."""
    saves(WalStateManager("n1", tmp_path), FIRST)
    start = used(tmp_path)
    saves(WalStateManager("n1", tmp_path), SECOND)
    return tmp_path, start


def test_zeroed_save_after_a_clean_shutdown_is_damage(closed):
    directory, start = closed
    zero_from(directory, start)
    with pytest.raises(CorruptLog, match="it once reached byte"):
        loaded(WalStateManager("n1", directory))


def test_zeroed_log_after_a_clean_shutdown_is_not_accepted_as_a_new_one(closed):
    directory, _ = closed
    zero_from(directory, FIRST_RECORD)
    with pytest.raises(CorruptLog):
        loaded(WalStateManager("n1", directory))


def test_partially_zeroed_save_after_a_clean_shutdown_is_damage(closed):
    directory, start = closed
    zero_from(directory, start + 40)
    with pytest.raises(CorruptLog):
        loaded(WalStateManager("n1", directory))


def test_save_torn_by_a_crash_after_an_earlier_clean_shutdown_is_dropped(closed):
    directory, _ = closed
    note = (directory / "end.json").read_bytes()
    end = used(directory)
    saves(WalStateManager("n1", directory), THIRD)
    (directory / "end.json").write_bytes(note)  # As if the process had been killed instead.
    zero_from(directory, end + 40)
    found = loaded(WalStateManager("n1", directory))
    assert (found.current_term, found.voted_for, len(found.entries)) == (2, "n1", 2)


def test_log_that_ends_before_its_trimmed_position_is_damaged(closed):
    directory, start = closed

    async def trim():
        manager = WalStateManager("n1", directory)
        manager.load()
        manager.trim(Base(1, 1, Configuration.of(["n1"])), lambda error: None)
        manager.close()

    asyncio.run(trim())
    (directory / "end.json").unlink()
    zero_from(directory, start)
    with pytest.raises(CorruptLog):
        loaded(WalStateManager("n1", directory))


def test_damaged_end_file_is_reported_as_damage_of_the_log(closed):
    directory, _ = closed
    (directory / "end.json").write_bytes(bytes(90))
    with pytest.raises(CorruptLog, match=r"end\.json is damaged"):
        loaded(WalStateManager("n1", directory))


def test_log_without_its_end_can_be_set_aside(closed):
    directory, start = closed
    zero_from(directory, start)
    manager = WalStateManager("n1", directory)
    with pytest.raises(CorruptLog):
        manager.load()
    manager.set_aside()
    assert loaded(WalStateManager("n1", directory)) == Saved(1, incarnation=1, repairing=True)


@pytest.mark.parametrize("note_is_damaged", [False, True])
def test_log_without_its_end_can_be_continued_from_the_remaining_entries(closed, note_is_damaged):
    directory, start = closed
    zero_from(directory, start)
    if note_is_damaged:
        (directory / "end.json").write_bytes(b"")
    assert usable_log(LogFiles(), directory).load(LogFiles()) == Saved(1, entries=FIRST.entries)


def test_log_without_an_end_file_is_read(closed):
    """Earlier versions wrote none."""
    directory, _ = closed
    (directory / "end.json").unlink()
    assert len(loaded(WalStateManager("n1", directory)).entries) == 2
