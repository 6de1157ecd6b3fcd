"""Paused nodes, slow motion, and snapshots on request."""

import asyncio
import os
from time import sleep

import pytest

from tests.support.cluster_lab import BOTH_KINDS, leader_after, leader_of, others, run, until
from tests.support.recorder import eventually
from tests.support.systems import TAKES_SECONDS
from tfraft.clusters.cluster import Cluster, NodeState
from tfraft.clusters.local.memory import MemoryCluster
from tfraft.clusters.local.processes import TcpCluster
from tfraft.clusters.local.slow_motion import ScaledClock, ScaledLoop
from tfraft.core.config import IN_PROCESS
from tfraft.errors import LockNotAcquired, SettingError
from tfraft.support.system.freeze import Freeze

pytestmark = TAKES_SECONDS


def make(kind: str) -> MemoryCluster | TcpCluster:
    return MemoryCluster(3, slow_motion=True) if kind == "memory" else TcpCluster(3)


def state_of(cluster: Cluster, server_id: str) -> NodeState:
    return next(member.state for member in cluster.members if member.server_id == server_id)


@BOTH_KINDS
async def test_paused_leader_is_replaced_and_becomes_follower_after_it_resumes(kind: str) -> None:
    async with make(kind) as cluster:
        leader, term = leader_of(cluster)
        await cluster.pause_node(leader)
        assert await cluster.status(leader) is None
        await leader_after(cluster, term)
        await cluster.resume_node(leader)

        async def follows() -> bool:
            status = await cluster.status(leader)
            return status is not None and status.current_term > term and status.leader_id is not None

        await until(follows)


@BOTH_KINDS
async def test_paused_node_can_be_stopped_and_started(kind: str) -> None:
    async with make(kind) as cluster:
        node = others(cluster)[0]
        await cluster.pause_node(node)
        with pytest.raises(SettingError, match="is paused; resume it first"):
            await cluster.pause_node(node)
        await cluster.stop_node(node)
        assert state_of(cluster, node) is NodeState.STOPPED
        await cluster.start_node(node)
        await cluster.pause_node(others(cluster)[1])


@BOTH_KINDS
async def test_node_takes_a_snapshot_on_request(kind: str) -> None:
    async with make(kind) as cluster:
        await cluster.set("a", "1")
        node, _ = leader_of(cluster)
        taken = await cluster.take_snapshot(node)
        status = await cluster.status(node)
        assert status is not None
        assert status.snapshot_index == taken.base.index > 0


@pytest.mark.virtual_time
async def test_election_takes_proportionally_longer_in_slow_motion() -> None:
    async with make("memory") as cluster:
        leader, term = leader_of(cluster)
        await cluster.set_pace(0.1)
        began = asyncio.get_running_loop().time()
        await cluster.kill_node(leader)
        await leader_after(cluster, term)
        # The minimum election timeout of a cluster in one process, multiplied by ten.
        assert asyncio.get_running_loop().time() - began > 1.0
        await cluster.set_pace(1.0)
        await cluster.set("a", "1")
        with pytest.raises(SettingError, match=r"0\.001 to 1, not"):
            await cluster.set_pace(2.0)


@pytest.mark.ci
@pytest.mark.parametrize("slow_motion", [False, True])
def test_blocking_the_whole_process_causes_no_election(slow_motion) -> None:
    """No node has received heartbeats meanwhile, but the leader is not at fault."""

    async def story() -> None:
        async with MemoryCluster(3, slow_motion=slow_motion) as cluster:
            office = leader_of(cluster)
            for _ in range(3):
                sleep(0.4)  # noqa: ASYNC251 -- nothing else of this process is to run meanwhile
                await asyncio.sleep(0.05)  # Timeouts that have expired take effect.
                await cluster.set("a", "1")
            assert leader_of(cluster) == office

    run(story(), asyncio.new_event_loop)  # Its clock shows the pauses.


@pytest.mark.virtual_time
async def test_blocking_command_waits_in_a_cluster_that_can_be_paused() -> None:
    async with make("memory") as cluster:
        assert await cluster.as_client().blpop(["jobs"], 0.05) is None


async def test_client_waits_for_a_lock_in_a_cluster_that_can_be_paused() -> None:
    async with make("memory") as cluster, cluster.as_client().lock("report"):
        with pytest.raises(LockNotAcquired):
            async with cluster.as_client().lock("report", wait_s=0.5):
                pass


@pytest.mark.virtual_time
async def test_changing_the_pace_without_slow_motion_is_refused() -> None:
    async with MemoryCluster(3) as cluster:
        with pytest.raises(SettingError, match="slow_motion=True"):
            await cluster.set_pace(0.5)


@pytest.mark.virtual_time
async def test_paused_event_loop_runs_its_callbacks_in_order_after_it_resumes() -> None:
    freeze = Freeze()
    loop = ScaledLoop(ScaledClock(), freeze)
    done: list[int] = []
    freeze.begin()
    loop.call_soon(done.append, 1)
    cancelled = loop.call_at(loop.time(), done.append, 9)
    cancelled.cancel()
    loop.call_at(loop.time() + 0.001, done.append, 2)
    await asyncio.sleep(0.05)
    assert done == []
    freeze.end()
    assert done == [1, 2]


@pytest.mark.parametrize("slow_motion", [False, True])
async def test_a_save_that_takes_longer_than_the_election_timeout_causes_no_election(
    tmp_path, monkeypatch, slow_motion
):
    def slow_fsync(descriptor: int) -> None:
        sleep(2 * IN_PROCESS.election_timeout_s)

    async with MemoryCluster(3, data=tmp_path, slow_motion=slow_motion) as cluster:
        await cluster.set("a", 1)
        before = leader_of(cluster)
        with monkeypatch.context() as patch:
            patch.setattr(os, "fsync", slow_fsync)
            await cluster.set("a", 2)
        assert leader_of(cluster) == before


async def redis_connection(cluster, node):
    host, _, port = next(member.redis for member in cluster.members if member.server_id == node).rpartition(":")
    return await asyncio.open_connection(host, int(port))


async def pass_time(cluster):
    """Longer than any timeout in the tests below, by the clock that the port of a node uses."""
    await cluster.as_client().blpop(["nothing"], 0.3)


async def test_redis_port_of_a_paused_node_answers_only_when_it_resumes():
    async with MemoryCluster(3, slow_motion=True, redis_port=0) as cluster:
        node = others(cluster)[0]
        await cluster.pause_node(node)
        reader, writer = await redis_connection(cluster, node)
        writer.write(b"PING\r\nSET a 1\r\n")
        reply = asyncio.create_task(reader.readexactly(12))
        await pass_time(cluster)
        assert (reply.done(), await cluster.get("a")) == (False, None)
        await cluster.resume_node(node)
        assert await reply == b"+PONG\r\n+OK\r\n"
        writer.close()


async def test_wait_at_a_paused_node_does_not_time_out():
    async with MemoryCluster(3, slow_motion=True, redis_port=0) as cluster:
        node = others(cluster)[0]
        reader, writer = await redis_connection(cluster, node)
        writer.write(b"BLPOP q 0.2\r\n")
        reply = asyncio.create_task(reader.readline())
        await eventually(lambda: reply.done() or cluster.machine_of(node).waiting_tickets)
        await cluster.pause_node(node)
        was_done = reply.done()
        await pass_time(cluster)
        assert reply.done() == was_done
        await cluster.resume_node(node)
        assert await reply == b"*-1\r\n"
        writer.close()


async def test_paused_node_that_is_killed_executes_nothing_of_its_input():
    async with MemoryCluster(3, slow_motion=True, redis_port=0) as cluster:
        node = others(cluster)[0]
        await cluster.pause_node(node)
        _, writer = await redis_connection(cluster, node)
        writer.write(b"SET a 1\r\n")
        await pass_time(cluster)
        await cluster.kill_node(node)
        await pass_time(cluster)
        assert await cluster.get("a") is None
        writer.close()
