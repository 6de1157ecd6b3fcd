"""The blocking form of local clusters."""

import os
import subprocess
import sys
from urllib.request import ProxyHandler, build_opener

import pytest

from tests.support.recorder import run
from tests.support.systems import TAKES_SECONDS
from tfraft import Dashboard, GrpcCluster, MemoryCluster, SettingError, TcpCluster
from tfraft.errors import ClientClosed

pytestmark = TAKES_SECONDS


@pytest.mark.parametrize("kind", [MemoryCluster, TcpCluster, GrpcCluster])
def test_two_clusters_run_at_once(kind):
    with kind(1).blocking() as one, kind(1).blocking() as other:
        one.set("a", 1)
        assert (one.get("a"), other.get("a")) == (b"1", None)


def test_second_call_of_blocking_returns_the_same_cluster():
    created = MemoryCluster(1)
    with created.blocking() as cluster:
        assert created.blocking() is cluster


def test_cluster_refuses_calls_from_another_event_loop():
    created = MemoryCluster(1)
    with created.blocking(), pytest.raises(SettingError, match="another event loop"):
        run(created.get("a"))


def test_stopped_cluster_says_so():
    with MemoryCluster(1).blocking() as cluster:
        cluster.stop()
    for operation in (cluster.dbsize, cluster.heal, cluster.start, cluster.holders):
        with pytest.raises((SettingError, ClientClosed), match="the cluster has been stopped"):
            operation()


def test_closing_its_client_leaves_the_cluster_running():
    with MemoryCluster(1).blocking() as cluster:
        cluster.as_client().close()
        assert cluster.incr("a") == 1


def test_dashboard_serves_until_its_cluster_stops():
    with MemoryCluster(1).blocking() as cluster:
        dashboard = Dashboard(cluster, "127.0.0.1:0").blocking()
        with build_opener(ProxyHandler({})).open(f"{dashboard.url}/metrics") as response:
            assert b"n1" in response.read()
    assert repr(dashboard) == "<Dashboard: not running>"


@pytest.mark.parametrize("cluster", ["MemoryCluster(1, data='kept')", "TcpCluster(1)"])
def test_program_that_never_calls_stop_ends_quietly_and_leaves_no_files(cluster, tmp_path):
    command = [sys.executable, "-c", f"import tfraft; tfraft.{cluster}.blocking().set('a', 1)"]
    done = subprocess.run(
        command, env={**os.environ, "TMPDIR": str(tmp_path)}, cwd=tmp_path, capture_output=True, timeout=100
    )
    assert (done.returncode, done.stderr, list(tmp_path.glob("tf-raft-*"))) == (0, b"", [])


@pytest.mark.parametrize("kind", [MemoryCluster, TcpCluster])
def test_log_without_bounds_is_the_whole_log(kind):
    with kind(1).blocking() as cluster:
        cluster.set("a", 1)
        assert [entry.index for entry in cluster.log("n1")] == list(range(1, cluster.status("n1").last_index + 1))


def test_its_client_can_return_text():
    with MemoryCluster(1).blocking() as cluster:
        with cluster.as_client(decode_responses=True) as client:
            client.set("a", "é")
            assert client.get("a") == "é"
        assert cluster.get("a") == "é".encode()
