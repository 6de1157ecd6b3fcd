"""Metrics of a log on disk."""

import threading
from pathlib import Path

from tfraft.adapters.state.wal.manager import MeteredFiles
from tfraft.adapters.state.worker import BoundedCall


def test_log_metrics_without_the_directory_still_have_the_counters(tmp_path: Path) -> None:
    """The node may not have noticed the loss yet, and its status is needed to find the fault."""
    measured = {name for name, _, _ in MeteredFiles().samples(tmp_path)}
    left = {name for name, _, _ in MeteredFiles().samples(tmp_path / "gone")}
    assert measured - left == {"wal_segments", "wal_size_bytes", "disk_free_bytes", "disk_size_bytes"}
    assert "wal_bytes_total" in left


def test_syncs_of_every_kind_are_counted(tmp_path):
    files = MeteredFiles()
    file = files.create(tmp_path / "file")
    files.sync(file)
    files.sync_data(file)
    files.close(file)
    files.sync_directory(tmp_path)
    assert files.syncs == 3


def test_look_at_a_disk_that_hangs_returns_the_previous_result_and_is_not_repeated():
    call, has_begun, is_back = BoundedCall("previous", max_wait_s=0.0), threading.Event(), threading.Event()
    first = call.result_of(lambda: (has_begun.set(), is_back.wait()))
    has_begun.wait()
    call._max_wait_s = 60.0
    second = call.result_of(lambda: "repeated")
    is_back.set()
    assert (first, second) == ("previous", "previous")


def test_look_is_repeated_after_its_thread_has_died_before_it_began(monkeypatch):
    """`tf-raft chaos`, seed 9894: a server that was short of memory waited for that thread for ever."""
    call = BoundedCall("previous", max_wait_s=0.0)
    with monkeypatch.context() as patched:
        patched.setattr("_thread.start_new_thread", lambda function, arguments: None)
        first = call.result_of(lambda: "lost")
    call._max_wait_s = 60.0
    assert (first, call.result_of(lambda: "new")) == ("previous", "new")
