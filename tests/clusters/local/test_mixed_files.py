"""The files of a local cluster must agree at a start, and each refusal names a step that works there."""

import shutil
from functools import partial

import pytest

from tests.cli.test_main import restored_logging
from tests.support.cluster_lab import until
from tests.support.recorder import run
from tests.support.systems import TAKES_SECONDS
from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.main import main
from tfraft.clusters.local.memory import MemoryCluster
from tfraft.errors import SEE_WHAT_IS_LEFT, CorruptState
from tfraft.node.settings import NodeSettings
from tfraft.tools.backup.offline_logs import logs_in, verify
from tfraft.tools.doctor.facts_from_cluster import facts_of
from tfraft.tools.doctor.rules import examine

__all__ = ["restored_logging"]

pytestmark = TAKES_SECONDS


async def all_have_saved(cluster):
    """Tests replace the files of a node. That would lose a write which only one other node has."""
    statuses = [await cluster.status(member.server_id) for member in cluster.members]
    return len({status.last_index for status in statuses}) == 1 and not any(status.has_unsaved for status in statuses)


def count_up(directory, times=1, state=None):
    async def has_snapshot():
        return any(directory.glob("n1.*.snapshot")) or any(directory.glob("n1/*.snapshot"))

    async def story():
        settings = NodeSettings(snapshot_log_entries=20)
        async with MemoryCluster(data=directory, state=state, settings=settings) as cluster:
            for _ in range(times):
                await cluster.execute([b"INCR", b"n"])
            if times > 20:
                await until(has_snapshot)
                await until(partial(all_have_saved, cluster))
            return int(await cluster.get("n"))

    return run(story())


def files_in(directory):
    return {path: path.read_bytes() for path in directory.rglob("*") if path.is_file()}


@pytest.mark.parametrize("state", ["json", "wal"])
def test_directory_with_an_older_copy_laid_over_it_is_refused_unchanged(tmp_path, state):
    demo = tmp_path / "demo"
    count_up(demo, state=state)
    saved = shutil.copytree(demo, tmp_path / "saved")
    count_up(demo, 30)
    shutil.copytree(saved, demo, dirs_exist_ok=True)
    before = files_in(demo)
    with pytest.raises(CorruptState, match="copy it to a new directory") as refusal:
        count_up(demo)
    assert files_in(demo) == before
    assert str(refusal.value) in verify(logs_in(demo)[0]).problems
    assert count_up(shutil.copytree(saved, tmp_path / "new")) == 2


@pytest.mark.parametrize("options", [[], ["--json"]])
def test_log_verify_of_a_damaged_json_log_refers_to_start(tmp_path, capsys, options):
    count_up(tmp_path)
    (tmp_path / "n1.json").write_text("{")
    assert main(["log", "verify", "--data-dir", str(tmp_path), *options]) == ExitCode.DATA_REFUSED
    shown = capsys.readouterr().out
    assert "tf-raft start says what to do" in shown
    assert SEE_WHAT_IS_LEFT not in shown


def test_one_snapshot_may_be_ahead_of_its_log_as_after_a_crash_during_its_installation(tmp_path):
    count_up(tmp_path)
    log = (tmp_path / "n1.json").read_bytes()
    count_up(tmp_path, 30)
    (tmp_path / "n1.json").write_bytes(log)
    assert count_up(tmp_path) == 32


@pytest.mark.parametrize("name", ["cluster.toml", "n1.json", "n1/metadata.json", "n1/end.json"])
def test_refusal_does_not_lead_to_recover(tmp_path, name):
    count_up(tmp_path, state="wal" if "/" in name else "json")
    (tmp_path / name).write_bytes(b"?")
    with pytest.raises(CorruptState, match="start over with --fresh") as refusal:
        count_up(tmp_path)
    assert "backup.md" not in str(refusal.value)


def test_doctor_of_a_local_cluster_does_not_lead_to_recover():
    async def story():
        async with MemoryCluster() as cluster:
            await cluster.kill_node("n1")
            await cluster.kill_node("n2")
            return " ".join(diagnosis.remedy for diagnosis in examine(await facts_of(cluster)))

    remedies = run(story())
    assert ("REMOVE and ADD" in remedies, "backup.md" in remedies) == (True, False)


def test_byte_order_mark_in_the_cluster_file_does_no_harm(tmp_path):
    count_up(tmp_path)
    path = tmp_path / "cluster.toml"
    path.write_text(path.read_text(), encoding="utf-8-sig")
    assert count_up(tmp_path) == 2
