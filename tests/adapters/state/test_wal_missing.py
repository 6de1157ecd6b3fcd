"""The write-ahead log acknowledges nothing that a restart would not find, if its files disappear while it is open."""

import asyncio
import os
import shutil

import pytest

from tests.adapters.state.disks import deletes_an_open_file
from tests.adapters.state.wal_runs import SMALL, STORED
from tests.support.state_runs import acknowledged, loaded
from tests.support.systems import IS_WINDOWS
from tfraft.adapters.state.wal import writer as wal_writer
from tfraft.adapters.state.wal.manager import WalStateManager
from tfraft.core.base import Base
from tfraft.core.effects import Save
from tfraft.errors import StorageFailed

FIRST = "0000000001.wal"
DELETE_ALL = pytest.param(shutil.rmtree, marks=deletes_an_open_file)


def move(directory, name="moved"):
    target = directory.with_name(name)
    if IS_WINDOWS:  # It refuses to rename a directory with open files, but the files can be moved.
        target.mkdir()
        for path in list(directory.iterdir()):
            path.rename(target / path.name)
        directory.rmdir()
    else:
        directory.rename(target)


def replace_with_a_copy(directory):
    move(directory)
    shutil.copytree(directory.with_name("moved"), directory)


def answer_after(change, directory, request=lambda manager: acknowledged(manager, Save(9, None)), **options):
    async def run():
        manager = WalStateManager("n1", directory, **options)
        manager.load()
        assert await acknowledged(manager, SMALL) is None
        await trimmed(manager, 0)  # Waits until the thread has prepared the next segment.
        change(directory)
        answer = await request(manager)
        manager.close()
        return answer

    return asyncio.run(run())


def trimmed(manager, index):
    done = asyncio.get_running_loop().create_future()
    manager.trim(Base(index, 1), done.set_result)
    return done


@pytest.fixture(autouse=True)
def no_preparation(monkeypatch):
    """The thread must not create files while a test copies or deletes them."""
    monkeypatch.setattr(wal_writer.LogWriter, "prepare", lambda writer: None)


@pytest.mark.parametrize(
    "change",
    [
        DELETE_ALL,
        move,
        replace_with_a_copy,
        pytest.param(lambda directory: (directory / FIRST).unlink(), marks=deletes_an_open_file),
        lambda directory: (directory / FIRST).rename(directory / "moved"),
        lambda directory: os.truncate(directory / FIRST, 0),
        lambda directory: (move(directory), directory.touch()),
    ],
)
def test_save_fails_if_its_segment_is_no_longer_in_the_directory(tmp_path, change):
    answer = answer_after(change, tmp_path / "log")
    assert isinstance(answer, StorageFailed)
    assert str(answer) == (
        f"{tmp_path / 'log'} could not be saved: {FIRST} or its directory was deleted, moved or replaced"
    )


def test_save_fails_if_an_older_copy_was_written_over_its_segment(tmp_path):
    async def save_around_a_copy(manager):
        older = (tmp_path / FIRST).read_bytes()
        assert await acknowledged(manager, Save(9, None)) is None
        (tmp_path / FIRST).write_bytes(older)
        return await acknowledged(manager, Save(10, None))

    assert isinstance(answer_after(lambda directory: None, tmp_path, save_around_a_copy), StorageFailed)


def test_save_that_begins_a_segment_does_not_continue_in_a_copy(tmp_path):
    def save_much(manager):
        return acknowledged(manager, Save(9, "n" * 440))

    assert isinstance(
        answer_after(replace_with_a_copy, tmp_path / "log", save_much, segment_size_bytes=512), StorageFailed
    )


def test_trim_and_close_do_not_write_into_a_copy(tmp_path):
    answer = answer_after(replace_with_a_copy, tmp_path / "log", lambda manager: trimmed(manager, 1))
    assert isinstance(answer, StorageFailed)
    assert loaded(WalStateManager("n1", tmp_path / "log")) == STORED


def test_close_does_not_record_the_end_in_a_copy(tmp_path):
    answer_after(replace_with_a_copy, tmp_path / "log", lambda manager: asyncio.sleep(0))
    assert not (tmp_path / "log" / "end.json").exists()


def test_save_fails_once_the_metadata_are_found_missing(tmp_path, monkeypatch):
    monkeypatch.setattr(wal_writer, "LIST_EVERY_S", 0)
    answer = answer_after(lambda directory: (directory / "metadata.json").unlink(), tmp_path)
    assert "metadata.json or its directory was deleted" in str(answer)


def test_save_succeeds_in_a_directory_that_was_moved_back(tmp_path):
    def there_and_back(directory):
        move(directory)
        move(directory.with_name("moved"), directory.name)

    assert answer_after(there_and_back, tmp_path / "log") is None


@pytest.mark.parametrize("change", [DELETE_ALL, replace_with_a_copy])
@pytest.mark.parametrize(("waited", "never"), [("CHECK_EVERY_S", "PAUSE_S"), ("PAUSE_S", "CHECK_EVERY_S")])
def test_busy_log_notices_the_loss_after_the_interval_or_a_pause(waited, never, change, tmp_path, monkeypatch):
    clock = [0.0]
    monkeypatch.setattr(wal_writer, "monotonic", lambda: clock[0])
    monkeypatch.setattr(wal_writer, "CHECKS_IN_A_ROW", 0)
    monkeypatch.setattr(wal_writer, never, 1000)

    def save_later(manager):
        clock[0] += getattr(wal_writer, waited)
        return acknowledged(manager, Save(9, None))

    assert isinstance(answer_after(change, tmp_path / "data", save_later), StorageFailed)
