"""A node whose snapshot file is deleted or changed while it runs."""

import os
import shutil

import pytest

from tests.support.node_lab import Lab
from tests.support.systems import needs_unix
from tfraft.adapters.state.snapshots import FileSnapshotStore
from tfraft.node.snapshotting.compaction import FILE_CHECK_S, REPORT_DELETION_S, RETRY_S
from tfraft.server.health.setup_problems import undependable_servers
from tfraft.testing.simulator.machine.file_workers import ImmediateWorker

pytestmark = needs_unix("deletes open files")


@pytest.fixture
def lab(tmp_path):
    (tmp_path / "LOCK").touch()
    store = FileSnapshotStore(tmp_path, worker=ImmediateWorker())
    store.load()
    lab = Lab(snapshots=store).lead()
    lab.node.snapshot_taker.take()
    lab.loop.run()
    yield lab
    store.close()


def problems_after(lab, seconds):
    lab.loop.advance(lab.loop.now + seconds)
    return [problem.kind for problem in lab.node.status().setup_problems]


def delete_snapshot(directory):
    (file,) = directory.glob("*.snapshot")
    file.unlink()
    return file


def test_existing_snapshot_is_no_problem(lab):
    assert problems_after(lab, 3 * FILE_CHECK_S) == []


def test_idle_node_replaces_the_snapshot_and_counts_as_dependable(lab, tmp_path):
    file = delete_snapshot(tmp_path)
    assert problems_after(lab, 3 * FILE_CHECK_S) == ["snapshot-deleted"]
    assert file.exists()
    assert undependable_servers([lab.node.status()]) == set()


def test_report_of_a_replaced_snapshot_ends(lab, tmp_path):
    delete_snapshot(tmp_path)
    assert problems_after(lab, REPORT_DELETION_S + 3 * FILE_CHECK_S) == []


def test_node_counts_as_lost_without_its_directory(lab, tmp_path):
    shutil.rmtree(tmp_path)
    assert problems_after(lab, 2 * RETRY_S) == ["restart-fails"]
    assert undependable_servers([lab.node.status()]) == {"a"}


@pytest.mark.parametrize("has_new_lock", [False, True])
def test_node_without_its_lock_only_reports_the_snapshot(lab, tmp_path, has_new_lock):
    file = delete_snapshot(tmp_path)
    (tmp_path / "LOCK").unlink()
    if has_new_lock:
        (tmp_path / "LOCK").touch()
    assert problems_after(lab, 3 * FILE_CHECK_S) == ["restart-fails"]
    assert not file.exists()


def test_idle_node_without_its_lock_writes_the_snapshot_on_request(lab, tmp_path):
    file = delete_snapshot(tmp_path)
    (tmp_path / "LOCK").unlink()
    problems_after(lab, 3 * FILE_CHECK_S)
    lab.node.snapshot_taker.take_now(lambda outcome: None)
    assert problems_after(lab, 3 * FILE_CHECK_S) == ["snapshot-deleted"]
    assert file.exists()


@pytest.mark.parametrize("keeps_size", [False, True])
def test_overwritten_snapshot_is_reported_and_replaced(lab, tmp_path, keeps_size):
    (file,) = tmp_path.glob("*.snapshot")
    before = file.read_bytes()
    file.write_bytes(bytes(len(before)) if keeps_size else b"")
    os.utime(file, (1, 1))  # The clock of the file system may not have advanced yet.
    assert problems_after(lab, 3 * FILE_CHECK_S) == ["snapshot-deleted"]
    assert file.read_bytes() == before


def test_equal_snapshot_with_another_inode_time_and_mode_is_no_problem(lab, tmp_path):
    (file,) = tmp_path.glob("*.snapshot")
    shutil.copyfile(file, tmp_path / "copy").replace(file)
    os.utime(file, (1, 1))
    file.chmod(0o640)
    assert problems_after(lab, 3 * FILE_CHECK_S) == []


def test_missing_file_is_logged_once(lab, tmp_path, caplog):
    shutil.rmtree(tmp_path)
    problems_after(lab, 2 * RETRY_S)
    assert caplog.text.count(".snapshot was deleted") == 1


def test_stopped_node_writes_no_snapshot(lab, tmp_path):
    file = delete_snapshot(tmp_path)
    lab.node.halt()
    problems_after(lab, 3 * FILE_CHECK_S)
    assert not file.exists()
