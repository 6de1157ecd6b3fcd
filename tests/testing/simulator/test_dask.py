"""`tf-raft simulate --dask`: the workers of a Dask cluster run the seeds, with the same results."""

import json
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from distributed import LocalCluster

from tests.support.server_processes import eventually
from tfraft.cli.app import run
from tfraft.cli.exit_codes import ExitCode
from tfraft.learn.museum.registry import EXHIBITS

pytestmark = pytest.mark.slow

BUG = EXHIBITS["replies-do-not-wait-for-the-save"]
SHORT = ["--minutes", "0.05"]


def cluster_of(workers: int) -> LocalCluster:
    """A scheduler over TCP, and workers in threads, so that a museum bug applies to them, too."""
    ports = {"host": "127.0.0.1", "dashboard_address": "127.0.0.1:0"}
    return LocalCluster(n_workers=workers, threads_per_worker=1, processes=False, protocol="tcp", **ports)


@pytest.fixture(scope="module")
def cluster() -> Iterator[LocalCluster]:
    with cluster_of(2) as cluster:
        yield cluster


@pytest.fixture(autouse=True)
def in_tmp_path(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def simulate(*arguments: str) -> int:
    return run(["simulate", *arguments, *SHORT])


def test_dask_workers_give_the_same_result_as_one_process(
    cluster: LocalCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    assert simulate("--seeds", "1..10", "--workers", "1") == 0
    here = capsys.readouterr()
    assert simulate("--seeds", "1..10", "--dask", cluster.scheduler_address) == 0
    assert capsys.readouterr() == here


def test_seed_that_fails_on_a_dask_worker_is_reported_and_stored_locally(
    cluster: LocalCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    arguments = ["--seeds", "3..9999", "--until-failure", "--shrink", "0", "--json"]
    with BUG.activated():
        assert simulate(*arguments, "--dask", cluster.scheduler_address) == ExitCode.VIOLATION
    answer = json.loads(capsys.readouterr().out)
    assert answer["value"]["seeds"] == 1
    [failure] = answer["value"]["failures"]
    assert (failure["seed"], failure["rule"]) == (3, "a vote is durable before it is sent")
    assert Path(failure["replay"]).exists()


@pytest.mark.process
def test_ctrl_c_ends_the_campaign_and_removes_its_tasks_from_the_cluster(cluster: LocalCluster) -> None:
    scheduler = cluster.scheduler
    assert scheduler is not None
    command = [sys.executable, "-m", "tfraft", "simulate", "--seeds", "1..1000000", *SHORT]
    with subprocess.Popen(
        [*command, "--dask", cluster.scheduler_address], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    ) as campaign:
        try:
            eventually(lambda: scheduler.tasks, "the scheduler to have seeds")
            campaign.send_signal(signal.SIGINT)
            assert campaign.communicate(timeout=60)[1] == ""
            assert campaign.returncode == -signal.SIGINT
        finally:
            campaign.kill()
    eventually(lambda: not scheduler.tasks, "the scheduler to forget all seeds")


def test_missing_dask_is_reported_with_the_install_command(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setitem(sys.modules, "distributed", None)
    assert simulate("--dask", "tcp://scheduler:8786") == ExitCode.USAGE
    [line] = capsys.readouterr().err.splitlines()
    assert "pip install distributed" in line


def test_unusable_dask_cluster_is_reported(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setattr("tfraft.testing.simulator.dask_workers.CONNECT_TIMEOUT_S", 0.5)
    with socket.create_server(("127.0.0.1", 0)) as taken:
        address = f"tcp://127.0.0.1:{taken.getsockname()[1]}"
    assert simulate("--dask", address) == ExitCode.NO_CLUSTER
    assert f"no Dask scheduler answers at {address}" in capsys.readouterr().err
    with cluster_of(0) as idle:
        assert simulate("--dask", idle.scheduler_address) == ExitCode.NO_CLUSTER
        assert f"{idle.scheduler_address} has no workers" in capsys.readouterr().err
    assert simulate("--dask", "nothing://here") == ExitCode.USAGE
    assert simulate("--dask", "tcp://scheduler:8786", "--workers", "2") == ExitCode.USAGE
