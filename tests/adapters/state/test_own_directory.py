"""A running node changes only its own files."""

import os
import shutil
from contextlib import closing

import pytest

from tests.adapters.state.snapshot_runs import NAME, base_at, finish, made, make, write
from tests.support.recorder import run
from tests.support.state_runs import SMALL, acknowledged, contents, entries, loaded
from tests.support.systems import needs_unix
from tfraft import FileSnapshotStore, LocalStateManager, WalStateManager
from tfraft.adapters.state import log_files
from tfraft.adapters.state.lock import DirectoryLock
from tfraft.adapters.state.log_files import LogFiles
from tfraft.adapters.state.wal.recovery import open_log, read_metadata
from tfraft.core.effects import Save
from tfraft.errors import DataError
from tfraft.server.server_directory import ServerDirectory

pytestmark = needs_unix("deletes open files")


def delete_files(directory):
    for path in directory.iterdir():
        path.unlink()


def delete_locks(directory):
    for path in [*directory.glob("LOCK"), *directory.glob("*.lock")]:
        path.unlink()


@pytest.mark.parametrize("keep", [os.link, os.rename])
def test_old_snapshot_stays_whole_under_another_name(tmp_path, monkeypatch, keep):
    monkeypatch.setattr(log_files, "FREED_AT_ONCE_BYTES", 16)
    make(tmp_path)
    before = (tmp_path / NAME).read_bytes()
    with closing(FileSnapshotStore(tmp_path)) as store:
        store.load()
        keep(tmp_path / NAME, tmp_path / "kept")
        run(made(store, 8, b"later"))
    assert (tmp_path / "kept").read_bytes() == before


@pytest.mark.parametrize("clear", [shutil.rmtree, delete_files, delete_locks])
def test_json_save_fails_in_the_directory_of_another_node(tmp_path, clear):
    with closing(LocalStateManager("n1", tmp_path)) as old:
        old.load()
        clear(tmp_path)
        loaded(LocalStateManager("n1", tmp_path))
        before = contents(tmp_path)
        assert "was replaced" in str(run(acknowledged(old, SMALL)))
    assert contents(tmp_path) == before


@pytest.mark.parametrize("has_begun", [False, True])
def test_snapshot_fails_in_the_directory_of_another_node(tmp_path, has_begun):
    make(tmp_path, index=3)
    with closing(FileSnapshotStore(tmp_path)) as old:
        old.load()
        writer = old.create(base_at(9))
        if has_begun:
            run(write(writer, b"old"))
        shutil.rmtree(tmp_path)
        make(tmp_path)
        (tmp_path / "0000000000000009.snapshot.new-1").write_bytes(b"new")
        before = contents(tmp_path)
        assert "was replaced" in str(run(finish(writer)))
    assert contents(tmp_path) == before


LOG_STEPS = {
    "prepare": lambda writer: writer.prepare(),
    "large save": lambda writer: writer.append(Save(1, None, 3, entries(1, bytes(40_000)))),
    "trim": lambda writer: writer.trim(base_at(7)),
    "stop": lambda writer: writer.record_end(),
}


@pytest.mark.parametrize("is_preparing", [False, True])
@pytest.mark.parametrize("step", LOG_STEPS)
def test_log_leaves_the_directory_of_another_node_unchanged(tmp_path, step, is_preparing):
    size = 32 << 10
    loaded(WalStateManager("n1", tmp_path, segment_size_bytes=size))
    files = LogFiles()
    with closing(open_log(files, tmp_path, read_metadata(files, tmp_path), size).writer) as writer:
        writer.append(SMALL)
        if is_preparing:
            writer.prepare()
        delete_locks(tmp_path)
        loaded(WalStateManager("n1", tmp_path))
        before = contents(tmp_path)
        with pytest.raises(OSError, match="LOCK was replaced"):
            LOG_STEPS[step](writer)
    assert contents(tmp_path) == before


def test_end_of_a_repair_is_not_recorded_in_the_directory_of_another_node(tmp_path):
    with closing(WalStateManager("n1", tmp_path)) as old:
        old.load()
        old.set_aside()
        old.load()
        shutil.rmtree(tmp_path)
        tmp_path.mkdir()
        old.repaired()
    assert contents(tmp_path) == {}


def test_server_file_is_not_written_in_the_directory_of_another_server(tmp_path):
    with closing(ServerDirectory.open(tmp_path, "n1")) as old:
        old.begin("a" * 32, ())
        delete_files(tmp_path)
        DirectoryLock(tmp_path).release()
        with pytest.raises(DataError, match="was replaced"):
            old.record_removed()
    assert contents(tmp_path) == {}


@pytest.mark.parametrize("manager", [LocalStateManager, WalStateManager])
def test_node_behind_a_relative_link_continues_without_its_lock_file(tmp_path, monkeypatch, manager):
    monkeypatch.chdir(tmp_path)
    os.mkdir("data")
    os.symlink("data", "link")
    with closing(manager("n1", "link")) as state, closing(FileSnapshotStore("link", "n1")) as store:
        state.load()
        store.load()
        delete_locks(tmp_path / "data")
        assert [run(acknowledged(state, SMALL)) for _ in range(2)] == [None, None]
        assert run(made(store, 7, b"data")).base.index == 7
