"""The JSON state file during power cuts and on failing or slow disks."""

import asyncio
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from tests.adapters.state.bad_disks import (
    assert_close_waits,
    assert_save_does_not_block_the_loop,
    saves_around_a_failure,
)
from tests.adapters.state.disks import FILE_EXISTS, FailingFiles, FullFiles, RecordingFiles, SlowFiles, VirtualFiles
from tests.support.state_runs import SMALL, STORED, acknowledged, contents, entry, loaded, saves
from tests.support.systems import needs_linux, needs_unix, takes_long
from tfraft.adapters.state.json import LocalStateManager
from tfraft.core.effects import Save, Saved
from tfraft.core.entry import Entries
from tfraft.errors import CorruptState, DataError, StorageFailed, TfRaftError


@pytest.fixture
def path(tmp_path: Path) -> Path:
    """A small file of server n1."""
    assert saves(LocalStateManager("n1", tmp_path), SMALL) == [None]
    return tmp_path / "n1.json"


def test_leftover_temporary_file_is_ignored_and_removed(path: Path) -> None:
    stale = path.with_name("n1.json.new")
    stale.write_bytes(b"half of a f")
    stale.chmod(0o644)
    assert loaded(LocalStateManager("n1", path.parent)) == STORED
    assert not stale.exists()


def test_temporary_file_is_kept_if_the_state_file_is_damaged(path: Path) -> None:
    """It may be the better copy, which only a person can decide."""
    path.with_name("n1.json.new").write_bytes(path.read_bytes())
    path.write_bytes(b"")
    with pytest.raises(CorruptState):
        loaded(LocalStateManager("n1", path.parent))
    assert path.with_name("n1.json.new").exists()


def test_state_file_is_durable_before_on_saved_is_called(tmp_path: Path) -> None:
    """A name that is not synced may be lost in a power cut."""
    told: list[str] = []

    def on_saved(error: TfRaftError | None) -> None:
        told.append(f"on_saved {error}")

    async def save() -> None:
        manager = LocalStateManager("n1", tmp_path, files=RecordingFiles(told))
        manager.load()
        told.clear()
        manager.save(SMALL, on_saved)
        manager.close()
        await asyncio.sleep(0)

    asyncio.run(save())
    replaced = ["create n1.json.new", "write", "synced", "renamed n1.json.new n1.json", "directory synced"]
    assert told == [*replaced, "on_saved None"]


def power_cuts() -> Iterator[tuple[int, bool, bool]]:
    """Each step of three saves, and every combination of lost names and lost contents that were not synced."""
    for steps in range(40):
        for new_names in (False, True):
            for new_contents in (False, True):
                yield steps, new_names, new_contents


@takes_long
def test_power_cut_at_any_step_leaves_the_acknowledged_state_or_the_next_one(tmp_path: Path) -> None:
    """§3.8, on a disk that may lose everything that was not synced."""
    history = [SMALL, Save(2, None), Save(3, "n2", 2, Entries.of(entry(b"other", term=3)))]
    states = [
        None,
        STORED,
        Saved(2, None, STORED.base, STORED.entries),
        Saved(3, "n2", STORED.base, Entries.of(STORED.entries[0], entry(b"other", term=3))),
    ]
    outcomes = set()
    for steps, new_names, new_contents in power_cuts():
        disk = VirtualFiles(steps)
        try:
            done = saves(LocalStateManager("n1", tmp_path, files=disk), *history).count(None)
        except DataError:  # The power cut happened during the load.
            done = 0
        found = loaded(
            LocalStateManager("n1", tmp_path, files=disk.after_cut(new_names=new_names, new_contents=new_contents))
        )
        assert found in states[done : done + 2], f"{done} acknowledged, {steps=} {new_names=} {new_contents=}"
        outcomes.add((done, states.index(found)))
    # All outcomes occurred: nothing saved, everything saved, and a save that was stored but not acknowledged.
    assert {(0, 0), (1, 2), (2, 2), (2, 3), (3, 3)} <= outcomes


def test_state_loaded_after_a_kill_survives_a_later_power_cut(tmp_path: Path) -> None:
    """The killed run may have renamed the file without a sync; the next run relies on what it loads, including the
    vote."""
    found = set()
    for steps in range(24):
        disk = VirtualFiles(steps)
        with suppress(DataError):
            saves(LocalStateManager("n1", tmp_path, files=disk), SMALL, Save(2, "n3"))
        disk.steps_left = float("inf")
        relied_on = loaded(LocalStateManager("n1", tmp_path, files=disk))
        after_cut = disk.after_cut(new_names=False, new_contents=False)
        assert loaded(LocalStateManager("n1", tmp_path, files=after_cut)) == relied_on, f"{steps=}"
        found.add(relied_on and relied_on.current_term)
    assert found == {None, 1, 2}


# --- Failing disks ---


@pytest.mark.parametrize("operation", ["create", "write", "sync", "rename", "sync_directory"])
def test_disk_error_is_reported_and_no_operation_is_retried(tmp_path: Path, operation: str) -> None:
    """A failed fsync must not be retried: the kernel may have dropped the data (PostgreSQL's bug until 2019)."""
    files = FailingFiles()
    errors = saves_around_a_failure(LocalStateManager("n1", tmp_path, files=files), files, SMALL, operation)
    assert all(isinstance(error, StorageFailed) for error in errors)
    assert {str(error) for error in errors} == {f"{tmp_path / 'n1.json'} could not be saved: Input/output error"}
    assert files.failures == 1
    assert loaded(LocalStateManager("n1", tmp_path)) in (STORED, Saved(2, None, STORED.base, STORED.entries))


@needs_linux("/dev/full")
def test_full_disk_is_reported_and_the_old_state_is_kept(tmp_path: Path) -> None:
    files = FullFiles(full=False)

    async def run() -> TfRaftError | None:
        manager = LocalStateManager("n1", tmp_path, files=files)
        manager.load()
        assert await acknowledged(manager, SMALL) is None
        files.full = True
        error = await acknowledged(manager, Save(2, None))
        manager.close()
        return error

    assert str(asyncio.run(run())) == f"{tmp_path / 'n1.json'} could not be saved: No space left on device"
    assert loaded(LocalStateManager("n1", tmp_path)) == STORED


@needs_linux("/dev/full")
def test_full_disk_is_detected_when_the_state_is_loaded(tmp_path: Path) -> None:
    with pytest.raises(DataError, match=r"n1\.json cannot be written: No space left on device"):
        loaded(LocalStateManager("n1", tmp_path, files=FullFiles(full=True)))
    assert contents(tmp_path) == {}
    saves(LocalStateManager("n1", tmp_path), SMALL)
    before = contents(tmp_path)
    with pytest.raises(DataError, match=r"n1\.json cannot be written: No space left on device"):
        loaded(LocalStateManager("n1", tmp_path, files=FullFiles(full=True)))
    assert contents(tmp_path) == before


def test_invalid_save_is_reported_as_an_error(tmp_path: Path) -> None:
    errors = saves(LocalStateManager("n1", tmp_path), Save(1, None, 5, Entries.of(entry(b"x"))))
    assert [str(error) for error in errors] == [
        f"{tmp_path / 'n1.json'} could not be saved: AssertionError: a gap in the log: the last index is 0, the "
        "next entry is 5"
    ]


@needs_unix("Windows reports a directory as Permission denied")
def test_directory_at_the_path_of_the_state_file_is_an_error(tmp_path: Path) -> None:
    (tmp_path / "n1.json").mkdir()
    with pytest.raises(DataError, match=r"n1\.json cannot be read: Is a directory"):
        loaded(LocalStateManager("n1", tmp_path))


def test_file_at_the_path_of_the_directory_is_an_error(tmp_path: Path) -> None:
    (tmp_path / "data").write_text("mine")
    with pytest.raises(DataError, match=f"data cannot be made a directory: {FILE_EXISTS}"):
        loaded(LocalStateManager("n1", tmp_path / "data"))


# --- The writing thread ---


def test_slow_disk_does_not_block_the_event_loop(tmp_path: Path) -> None:
    files = SlowFiles()
    assert_save_does_not_block_the_loop(LocalStateManager("n1", tmp_path, files=files), files, SMALL)


def test_close_waits_for_the_save_in_progress(tmp_path: Path) -> None:
    assert_close_waits(lambda files: LocalStateManager("n1", tmp_path, files=files), SMALL)
    assert loaded(LocalStateManager("n1", tmp_path)) == STORED
