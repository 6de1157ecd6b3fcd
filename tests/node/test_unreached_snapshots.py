"""A starting server passes over snapshots that its log neither reaches nor needs."""

import asyncio

import pytest

from tests.node.test_opening import DiskWithState, snapshot_at
from tests.support.node_lab import VOTERS
from tfraft import FileSnapshotStore, MemoryDisk, MemorySnapshotStore
from tfraft.core.base import Base, Snapshot
from tfraft.core.configuration import Configuration
from tfraft.core.effects import Saved
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.errors import CorruptSnapshot, CorruptState
from tfraft.node.opening import load
from tfraft.store import Store
from tfraft.store.sessions import Sessions
from tfraft.testing.contracts.snapshot_store import finish, write

ALONE = Configuration.of(["a"])
EMPTY_STATE = b"".join(Sessions(Store()).snapshot())


def log(base_index, last_index, configuration=VOTERS, repairing=False):
    entries = Entries.of(*[Entry(1, EntryKind.NO_OP)] * (last_index - base_index))
    return Saved(1, None, Base(base_index, min(base_index, 1), configuration), entries, repairing=repairing)


async def save(store, base):
    store.load()
    writer = store.create(base)
    await write(writer, EMPTY_STATE)
    await finish(writer)
    store.close()


def lay_over(directory, *indexes, term=1, configuration=VOTERS):
    """Put snapshots of different times into one directory, as `cp -r` does."""
    for index in indexes:
        copy = directory / "copy"
        asyncio.run(save(FileSnapshotStore(copy), Base(index, term, configuration)))
        (file,) = copy.iterdir()
        file.rename(directory / file.name)
        copy.rmdir()


def start_index(saved, snapshots):
    """The index of the snapshot from which the server `a` starts; 0 if there is none."""
    try:
        latest = load(DiskWithState(saved), snapshots, Sessions(Store()), "a").latest
    finally:
        snapshots.close()
    return 0 if latest is None else latest.base.index


def names_in(directory):
    return sorted(path.name.lstrip("0") for path in directory.iterdir())


@pytest.mark.parametrize(
    ("saved", "indexes", "expected", "names"),
    [
        pytest.param(log(0, 5), [9], 0, ["9.snapshot.unreached"], id="whole log"),
        pytest.param(log(0, 0), [9], 0, ["9.snapshot.unreached"], id="empty log"),
        pytest.param(log(2, 5), [3, 9], 3, ["3.snapshot", "9.snapshot.unreached"], id="earlier snapshot"),
        pytest.param(log(0, 5), [8, 9], 0, ["8.snapshot.unreached", "9.snapshot.unreached"], id="two"),
        pytest.param(log(0, 9), [3, 9], 9, ["9.snapshot"], id="reached"),
        pytest.param(log(2, 5), [9], 9, ["9.snapshot"], id="needed"),
        pytest.param(log(2, 5), [1, 9], 9, ["9.snapshot"], id="earlier snapshot is too old"),
        pytest.param(log(0, 0, repairing=True), [9], 9, ["9.snapshot"], id="repairing"),
        pytest.param(log(0, 5, ALONE), [9], 9, ["9.snapshot"], id="others have joined since"),
    ],
)
def test_snapshot_is_passed_over_only_if_the_log_neither_reaches_nor_needs_it(
    tmp_path, saved, indexes, expected, names
):
    lay_over(tmp_path, *indexes)
    assert (start_index(saved, FileSnapshotStore(tmp_path)), names_in(tmp_path)) == (expected, names)


def test_snapshot_of_another_term_is_not_reached(tmp_path):
    lay_over(tmp_path, 4, term=2)
    assert start_index(log(0, 5), FileSnapshotStore(tmp_path)) == 0


def test_snapshot_stays_unused_when_other_entries_have_reached_its_index(tmp_path):
    lay_over(tmp_path, 9)
    start_index(log(0, 5), FileSnapshotStore(tmp_path))
    assert start_index(log(0, 12), FileSnapshotStore(tmp_path)) == 0


def test_warning_names_the_file_that_is_kept(tmp_path, caplog):
    lay_over(tmp_path, 9)
    start_index(log(0, 5), FileSnapshotStore(tmp_path))
    (message,) = caplog.messages
    assert message.startswith("a does not use its snapshot of index 9, which its log does not reach.")
    assert str(tmp_path / "0000000000000009.snapshot.unreached") in message


@pytest.mark.parametrize("in_log", [ALONE, VOTERS])
def test_lone_server_refuses_to_start_and_keeps_its_snapshot(tmp_path, in_log):
    lay_over(tmp_path, 9, configuration=ALONE)
    with pytest.raises(CorruptState, match="does not reach its own snapshot"):
        start_index(log(0, 5, in_log), FileSnapshotStore(tmp_path))
    assert names_in(tmp_path) == ["9.snapshot"]


def test_earlier_snapshot_that_was_partly_deleted_does_not_replace_the_latest(tmp_path):
    lay_over(tmp_path, 3, 9)
    (tmp_path / "0000000000000003.snapshot").write_bytes(b"")
    assert start_index(log(2, 5), FileSnapshotStore(tmp_path)) == 9


def test_nothing_is_passed_over_if_the_latest_snapshot_is_damaged(tmp_path):
    lay_over(tmp_path, 8, 9)
    (tmp_path / "0000000000000009.snapshot").write_bytes(b"")
    with pytest.raises(CorruptSnapshot):
        start_index(log(0, 5), FileSnapshotStore(tmp_path))
    assert names_in(tmp_path) == ["8.snapshot", "9.snapshot"]


def test_snapshot_in_memory_is_passed_over():
    disk = MemoryDisk()
    disk.snapshot = Snapshot(Base(9, 1, VOTERS), 0, 0)
    assert start_index(log(0, 5), MemorySnapshotStore(disk)) == 0


def test_store_with_only_the_required_methods_starts_from_its_snapshot():
    assert start_index(log(0, 5), snapshot_at(9)) == 9
