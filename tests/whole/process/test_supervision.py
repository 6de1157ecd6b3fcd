"""Node processes: how they are started, supervised and ended, and their ports."""

import asyncio
import os
import signal
import socket
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.cluster_lab import caught_up, leader_of, make, make_saves_fail, others, run, until
from tests.support.recorder import DEADLINE_S
from tests.whole.process.lab import children_of, is_alive
from tfraft.clusters.cluster import Member, NodeState
from tfraft.clusters.local import node_process as supervisor
from tfraft.clusters.local.node_process import NodeSpec, StartupResult
from tfraft.clusters.local.ports import HOST
from tfraft.clusters.local.processes import TcpCluster
from tfraft.core.config import RaftConfig
from tfraft.core.requests import AnswerStatus
from tfraft.errors import CorruptState, SettingError, Unavailable
from tfraft.node.reporting.status import Event, EventKind
from tfraft.node.settings import NodeSettings
from tfraft.server.node_storage import StateKind
from tfraft.trace.step import Network

pytestmark = pytest.mark.process


def member_of(cluster: TcpCluster, server_id: str) -> Member:
    return next(member for member in cluster.members if member.server_id == server_id)


async def failed(cluster: TcpCluster, server_id: str) -> None:
    async def is_failed() -> bool:
        return member_of(cluster, server_id).state is NodeState.FAILED

    await until(is_failed)


def foreign_listener(address: str) -> socket.socket:
    """A socket of another program that listens at `address`."""
    stranger = socket.socket()
    stranger.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    stranger.bind((HOST, int(address.rpartition(":")[2])))
    stranger.listen()
    return stranger


async def test_cluster_of_fifteen_processes_works(monkeypatch: pytest.MonkeyPatch) -> None:
    # Linux can share the processor equally among sessions. With 15 more, all other tests would nearly stand still.
    start = asyncio.create_subprocess_exec
    monkeypatch.setattr(
        asyncio, "create_subprocess_exec", lambda *words, start_new_session, **options: start(*words, **options)
    )

    async with TcpCluster(15, config=RaftConfig(election_timeout_s=2.0)) as cluster:
        await cluster.set("k", "v")
        assert await cluster.get("k") == b"v"
        await caught_up(cluster)
        assert len(set(cluster.pids.values())) == 15


async def test_node_whose_process_ended_has_failed_with_a_reason_and_can_be_restarted() -> None:
    events: list[Event] = []
    async with TcpCluster(3) as cluster:
        cluster.observe(events.append)
        leader, term = leader_of(cluster)
        os.kill(cluster.pids[leader], signal.SIGKILL)
        await failed(cluster, leader)
        assert member_of(cluster, leader).detail == "ended by signal 9 (Killed)"
        assert [event.server_id for event in events if event.kind is EventKind.STOPPED] == [leader]
        assert leader not in cluster.pids
        await cluster.set("k", "v")
        await cluster.start_node(leader)
        await caught_up(cluster, leader)
        assert leader_of(cluster)[1] > term

        async def told() -> bool:
            return any(event.kind is EventKind.FOLLOWER and event.server_id == leader for event in events)

        await until(told)
        started = [event.server_id for event in events if event.kind is EventKind.STARTED]
        assert started.count(leader) == 1, "the others may have been late at first"


async def test_sigterm_ends_a_node_cleanly() -> None:
    async with TcpCluster(3) as cluster:
        node = others(cluster)[0]
        os.kill(cluster.pids[node], signal.SIGTERM)
        await failed(cluster, node)
        assert member_of(cluster, node).detail == "it ended with exit code 0"


async def test_unresponsive_node_has_no_status_and_can_be_killed() -> None:
    async with TcpCluster(3) as cluster:
        node = others(cluster)[0]
        pid = cluster.pids[node]
        os.kill(pid, signal.SIGSTOP)
        assert await cluster.status(node) is None
        with pytest.raises(Unavailable):
            await cluster.slow(node, 0.1)
        await cluster.kill_node(node)
        assert not is_alive(pid)


async def test_node_that_does_not_stop_in_time_is_killed(monkeypatch: pytest.MonkeyPatch) -> None:
    async with TcpCluster(3) as cluster:
        node = others(cluster)[0]
        pid = cluster.pids[node]
        os.kill(pid, signal.SIGSTOP)
        monkeypatch.setattr(supervisor, "STOP_TIMEOUT_S", 0.1)
        await cluster.stop_node(node)
        assert not is_alive(pid)


@pytest.mark.parametrize(
    ("program", "patience_s", "why"),
    [
        ("echo 'no module named tfraft' >&2; exit 3", 60.0, r"n\d ended before it was ready: no module named tfraft"),
        ("exit 3", 60.0, r"n\d ended before it was ready: it ended with exit code 3"),
        ("exec sleep 600", 0.2, r"n\d was not ready after 0\.2 s"),
    ],
)
def test_process_that_fails_to_start_is_an_error_and_leaves_nothing_behind(
    program: str, patience_s: float, why: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    broken = tmp_path / "python"
    broken.write_text(f"#!/bin/sh\n{program}\n")
    broken.chmod(0o700)
    monkeypatch.setattr(sys, "executable", str(broken))
    monkeypatch.setattr(supervisor, "START_TIMEOUT_S", patience_s)

    async def main() -> None:
        with pytest.raises(Unavailable, match=why):
            async with TcpCluster(3):
                pass

    before = children_of(os.getpid())
    run(main())
    assert children_of(os.getpid()) == before


def test_process_log_is_truncated_when_too_large_and_ignores_lines_of_earlier_runs(tmp_path: Path) -> None:
    log = supervisor.ProcessLog(tmp_path / "n1.log")
    assert log.last_line() == ""
    log.file.write_text("of an earlier run\n")
    with log.opened() as file:
        assert log.last_line() == ""
        file.write(b"x" * supervisor.MAX_LOG_BYTES + b"\nof this run\n\n")
    assert log.last_line() == "of this run"
    with log.opened():
        assert log.file.stat().st_size == 0


def test_last_line_of_a_process_is_found_after_its_log_was_replaced(tmp_path):
    log = supervisor.ProcessLog(tmp_path / "n1.log")
    log.file.write_text("of this node\n")
    with log.kept_open():
        log.file.unlink()
        log.file.write_text("of another node\n")
        assert log.last_line() == "of this node"


def test_standard_error_of_nodes_is_written_to_their_log_files(
    tmp_path: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    async def main() -> str:
        async with TcpCluster(3, data=tmp_path, state="json") as cluster:
            node = others(cluster)[0]
            in_the_way = await make_saves_fail(tmp_path, node)
            await cluster.set("k", "v")
            await failed(cluster, node)
            in_the_way.rmdir()
            return node

    node = run(main())
    assert f"{node}.json could not be saved" in (tmp_path / f"{node}.log").read_text().splitlines()[-1]
    assert capfd.readouterr() == ("", "")


async def test_node_whose_port_is_in_use_reports_this_and_can_be_started_later() -> None:
    async with TcpCluster(3) as cluster:
        node = others(cluster)[0]
        address = member_of(cluster, node).address
        await cluster.kill_node(node)
        with foreign_listener(address), pytest.raises(SettingError, match=f"cannot listen on {address}"):
            await cluster.start_node(node)
        assert member_of(cluster, node).state is NodeState.KILLED
        await cluster.start_node(node)
        await caught_up(cluster, node)


def test_node_whose_port_is_in_use_at_the_next_start_gets_another_one_permanently(tmp_path: Path) -> None:
    """The log then contains an outdated address, so the nodes receive the current ones."""

    async def first() -> list[str]:
        async with TcpCluster(3, data=tmp_path) as cluster:
            await cluster.set("k", "v")
            return [member.address for member in cluster.members]

    async def again(expected: list[str | None], remarks: int) -> list[str]:
        async with TcpCluster(data=tmp_path) as cluster:
            addresses = [member.address for member in cluster.members]
            assert all(wanted in (None, address) for wanted, address in zip(expected, addresses, strict=True))
            assert len([remark for remark in cluster.info.remarks if "is in use by pid" in remark]) == remarks
            assert await cluster.get("k") == b"v"
            await caught_up(cluster)
            return addresses

    addresses = run(first())
    with foreign_listener(addresses[1]):
        moved = run(again([addresses[0], None, addresses[2]], remarks=1))
    assert moved[1] != addresses[1]
    assert moved[1] in (tmp_path / "cluster.toml").read_text()
    assert run(again([*moved], remarks=0)) == moved


async def test_stopped_node_with_state_in_memory_must_be_replaced() -> None:
    async with TcpCluster(3, state="memory") as cluster:
        await cluster.set("k", "v")
        await cluster.kill_node("n1")
        with pytest.raises(CorruptState, match="it was only in the memory of its process"):
            await cluster.start_node("n1")
        assert (await cluster.remove("n1")).status is AnswerStatus.OK
        assert (await cluster.add())[1].status is AnswerStatus.OK
        assert await cluster.get("k") == b"v"


async def test_two_clusters_of_processes_use_separate_ports() -> None:
    async with TcpCluster(3) as one, TcpCluster(3) as other:
        addresses = {member.address for cluster in (one, other) for member in cluster.members}
        assert len(addresses) == 6
        await one.set("k", "one")
        assert await other.get("k") is None


def test_node_ends_when_its_control_pipe_is_closed(tmp_path: Path) -> None:
    """A program may drop its cluster without a word and go on."""
    spec = NodeSpec(
        server_id="n1",
        address=f"{HOST}:0",
        parent=os.getpid(),
        directory=str(tmp_path),
        cluster_id="",
        state=StateKind.JSON,
        config=RaftConfig(),
        settings=NodeSettings(),
        founders={"n1": ""},
        book={},
        faults=Network(),
    )
    command = [sys.executable, "-m", "tfraft.clusters.local.process", spec.encode()]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as node:
        assert node.stdin is not None
        assert node.stdout is not None
        assert StartupResult.decode(node.stdout.readline()) == StartupResult()
        node.stdin.close()
        assert node.wait(DEADLINE_S) == 0


async def test_faults_reach_a_node_that_is_held_up_for_more_than_a_second():
    async with make("tcp", calm=True) as cluster:
        os.kill(cluster.pids["n2"], signal.SIGSTOP)
        asyncio.get_running_loop().call_later(1.2, os.kill, cluster.pids["n2"], signal.SIGCONT)
        await cluster.slow("n2", 0.001)
        assert await cluster.incr("n") == 1
