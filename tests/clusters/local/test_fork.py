"""Forks: a copy of a cluster continues from an earlier moment, and the original is not affected."""

import asyncio
import time
from dataclasses import replace
from pathlib import Path

import pytest

from tests.support.cluster_lab import QuickCluster, caught_up, leader_after, leader_of, others, until
from tests.support.systems import TAKES_SECONDS
from tfraft.clusters.cluster import NodeState
from tfraft.clusters.local.fork import Fork
from tfraft.clusters.local.memory import MemoryCluster
from tfraft.core.config import IN_PROCESS
from tfraft.errors import OutcomeUnknown, SettingError
from tfraft.node.settings import NodeSettings

pytestmark = TAKES_SECONDS


def cluster_with_history(nodes: int = 3) -> MemoryCluster:
    return QuickCluster(nodes, slow_motion=True, config=replace(IN_PROCESS, election_timeout_s=0.3))


async def resume_normal_speed(fork: Fork) -> None:
    """Set normal speed, and wait for a leader."""
    await fork.set_pace(1.0)
    await until(lambda: asyncio.sleep(0, fork.leader is not None))


async def test_fork_has_the_writes_before_its_moment_and_does_not_affect_the_cluster() -> None:
    async with cluster_with_history() as cluster:
        await cluster.set("a", "1")
        await caught_up(cluster)
        then = cluster.moment()
        await cluster.set("a", "2")
        before = [await cluster.status(one.server_id) for one in cluster.members]
        async with Fork(cluster, then) as fork:
            await resume_normal_speed(fork)
            assert await fork.get("a") == b"1"
            await fork.set("a", "3")
            await fork.kill_node(leader_of(fork)[0])
        assert await cluster.get("a") == b"2"
        after = [await cluster.status(one.server_id) for one in cluster.members]
        assert [(one.current_term, one.last_index) for one in after if one] == [
            (one.current_term, one.last_index) for one in before if one
        ]


async def test_fork_starts_from_an_earlier_time() -> None:
    async with cluster_with_history() as cluster:
        moments = []
        for value in ("1", "2", "3"):
            await cluster.set("a", value)
            await caught_up(cluster)
            moments.append(time.time())
        for at_s, value in zip(moments, ("1", "2", "3"), strict=True):
            async with Fork(cluster, cluster.moment(at_s)) as fork:
                await resume_normal_speed(fork)
                assert await fork.get("a") == value.encode()


async def test_fork_restores_stopped_nodes_and_partitions() -> None:
    async with cluster_with_history(5) as cluster:
        one, two, *_ = others(cluster)
        await cluster.kill_node(one)
        await cluster.partition([[two]])
        then = cluster.moment()
        await cluster.heal()
        await cluster.start_node(one)
        async with Fork(cluster, then) as fork:
            states = {member.server_id: member.state for member in fork.members}
            assert states.pop(one) is NodeState.KILLED
            assert set(states.values()) == {NodeState.RUNNING}
            assert fork.network.groups == [[two]]
            await resume_normal_speed(fork)
            await fork.start_node(one)
            await fork.heal()
            await caught_up(fork)


async def test_fork_may_commit_an_entry_that_only_the_leader_had_stored() -> None:
    """The original cluster overwrote the entry. In the fork no other node can become leader, so the entry is kept."""
    async with cluster_with_history() as cluster:
        (leader, term), (one, other) = leader_of(cluster), others(cluster)
        await cluster.set("a", "1")
        await caught_up(cluster)
        await cluster.partition([[leader]])
        with pytest.raises(OutcomeUnknown):
            await cluster.execute([b"SET", b"a", b"2"], timeout_s=0.1)
        then = cluster.moment()
        await leader_after(cluster, term)
        await cluster.heal()
        assert await cluster.get("a") == b"1"
        async with Fork(cluster, then) as fork:
            await fork.kill_node(one)
            await fork.heal()
            await resume_normal_speed(fork)
            assert await fork.get("a") == b"2"
            await caught_up(fork, leader, other)


async def test_fork_completes_a_compacted_log_from_other_nodes() -> None:
    async with cluster_with_history() as cluster:
        follower = others(cluster)[0]
        await cluster.stop_node(follower)
        await cluster.set("a", "1")
        await cluster.take_snapshot(leader_of(cluster)[0])
        await cluster.start_node(follower)
        await caught_up(cluster)
        async with Fork(cluster, cluster.moment()) as fork:
            await resume_normal_speed(fork)
            assert await fork.get("a") == b"1"


async def test_disk_metrics_are_reported_while_the_disk_history_is_recorded(tmp_path: Path) -> None:
    async with QuickCluster(1, slow_motion=True, data=tmp_path, state="wal") as cluster:
        status = await cluster.status("n1")
        assert status is not None
        assert "wal_bytes_total" in {name for name, _, _ in status.metrics}


async def test_moment_outside_the_recorded_history_is_refused() -> None:
    async with cluster_with_history() as cluster:
        with pytest.raises(SettingError, match="no cluster yet"):
            cluster.moment(1.0)
    async with QuickCluster(3) as forgetful:
        with pytest.raises(SettingError, match="slow_motion=True"):
            forgetful.moment()


async def test_initial_pace_of_a_fork_is_a_round_number() -> None:
    async with QuickCluster(1, slow_motion=True) as cluster, Fork(cluster, cluster.moment()) as fork:
        assert fork.pace == 0.05


def compacting_cluster(data=None):
    config = replace(IN_PROCESS, keep_entries=0)
    return QuickCluster(3, data=data, slow_motion=True, config=config, settings=NodeSettings(snapshot_log_entries=3))


async def count_until_compacted(cluster):
    """Count until the running nodes have dropped all entries that they have now, and a later one."""
    await caught_up(cluster)
    last_index = (await cluster.status(leader_of(cluster)[0])).last_index
    running = [member.server_id for member in cluster.members if member.state is NodeState.RUNNING]

    async def is_compacted():
        await cluster.as_client().incr("count")
        return not any([await cluster.log(server_id, 1, last_index + 1) for server_id in running])

    await until(is_compacted)


async def assert_fork_has_the_count(cluster):
    async with Fork(cluster, cluster.moment()) as fork:
        await resume_normal_speed(fork)
        assert await fork.get("count") == await cluster.get("count")


async def test_fork_works_after_a_restart_from_compacted_logs(tmp_path):
    async with compacting_cluster(tmp_path) as cluster:
        await count_until_compacted(cluster)
    async with compacting_cluster(tmp_path) as cluster:
        await count_until_compacted(cluster)
        await cluster.add()
        await assert_fork_has_the_count(cluster)


async def test_fork_works_after_each_node_has_installed_a_snapshot():
    async with compacting_cluster() as cluster:
        for server_id in ("n1", "n2", "n3"):
            await cluster.stop_node(server_id)
            await count_until_compacted(cluster)
            await cluster.start_node(server_id)
            await caught_up(cluster)
        await assert_fork_has_the_count(cluster)
