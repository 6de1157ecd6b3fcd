"""Starting a thread takes a limited time (found by `tf-raft chaos --seed 3002`, with the fault `memory`)."""

from threading import Thread

import pytest

from tests.support.recorder import eventually, run
from tfraft.adapters import thread_starts
from tfraft.adapters.state.snapshots import FileSnapshotStore
from tfraft.errors import StorageFailed


def test_thread_that_ends_before_it_has_begun_is_an_error(monkeypatch):
    monkeypatch.setattr(thread_starts, "STEPS", 1)
    monkeypatch.setattr("threading._limbo", {})  # It would stay in the list of threads.
    thread = Thread(daemon=True)
    thread._bootstrap = lambda: None
    with pytest.raises(RuntimeError, match="can't start new thread"):
        thread_starts.start_within_limit(thread)


def test_snapshot_that_gets_no_thread_fails(monkeypatch, tmp_path):
    def refuse(thread):
        raise RuntimeError("can't start new thread")

    async def story():
        with monkeypatch.context() as patch:
            patch.setattr(thread_starts, "_start", refuse)
            store.run(list, outcomes.append)
        await eventually(lambda: outcomes)

    store, outcomes = FileSnapshotStore(tmp_path), []
    store.load()
    run(story())
    store.close()
    assert [type(outcome) for outcome in outcomes] == [StorageFailed]


def test_thread_runs_as_usual():
    done = []
    thread_starts.start_within_limit(thread := Thread(target=done.append, args=[1]))
    thread.join()
    assert done == [1]
