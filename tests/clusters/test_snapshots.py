"""Snapshots in a whole cluster (ch. 5): taken, sent to followers that lag behind, and loaded after a restart."""

from pathlib import Path

import pytest

from tests.support.cluster_lab import BOTH_KINDS, AnyCluster, caught_up, leader_of, make, others, until
from tfraft.core.requests import AnswerStatus
from tfraft.node.reporting.status import Event, EventKind
from tfraft.node.settings import NodeSettings

OFTEN = NodeSettings(snapshot_log_entries=20)


def compacting(kind: str, data: Path | None = None, state: str | None = None) -> AnyCluster:
    """A cluster that takes a snapshot after every 20 entries, and keeps no entries before it."""
    return make(kind, data=data, state=state, settings=OFTEN, keep_entries=0)


async def write(cluster: AnyCluster, first: int, count: int = 60) -> None:
    """Set this number of keys, each to its own number."""
    for number in range(first, first + count):
        await cluster.set(f"k{number}", str(number))


async def has_all(cluster: AnyCluster, count: int) -> bool:
    """Whether all of these keys have their values."""
    return [await cluster.get(f"k{number}") for number in range(count)] == [b"%d" % n for n in range(count)]


async def compacted(cluster: AnyCluster, server_id: str) -> None:
    """Wait until the log of this node starts after a snapshot."""

    async def begins_later() -> bool:
        status = await cluster.status(server_id)
        return status is not None and status.first_index > 10 and status.snapshot_index >= status.first_index - 1

    await until(begins_later)


@BOTH_KINDS
async def test_requested_snapshot_empties_the_log_but_a_backup_does_not(kind):
    async with make(kind) as cluster:
        await write(cluster, 0, 5)
        node, _ = leader_of(cluster)
        assert [part async for part in cluster.backup(node)]
        after_backup = (await cluster.status(node)).first_index
        snapshot = await cluster.take_snapshot(node)
        assert (after_backup, (await cluster.status(node)).first_index) == (1, snapshot.base.index + 1)


@BOTH_KINDS
async def test_node_that_lags_far_behind_receives_a_snapshot_and_the_entries_after_it(kind: str) -> None:
    """§5.1: the leader has discarded the older entries."""
    events: list[Event] = []
    cluster = compacting(kind)
    cluster.observe(events.append)
    async with cluster:
        behind = others(cluster)[0]
        await cluster.kill_node(behind)
        await write(cluster, 0)
        await compacted(cluster, leader_of(cluster)[0])
        await cluster.start_node(behind)
        await cluster.set("after", "wards")
        await caught_up(cluster, behind)
        status = await cluster.status(behind)
        assert status is not None
        assert status.first_index > 10

        async def told() -> bool:
            snapshots = [one for one in events if (one.server_id, one.kind) == (behind, EventKind.SNAPSHOT)]
            return any("installed the leader's snapshot" in one.text for one in snapshots)

        await until(told)
        # Two of three nodes are a quorum, so this node must have all data now.
        await cluster.kill_node(next(one for one in others(cluster) if one != behind))
        assert await has_all(cluster, 60)
        assert await cluster.get("after") == b"wards"


@BOTH_KINDS
async def test_new_node_receives_a_snapshot_first(kind: str) -> None:
    """§4.2.1, §5.1: a new node has no data at all."""
    async with compacting(kind) as cluster:
        await write(cluster, 0)
        await compacted(cluster, leader_of(cluster)[0])
        server_id, answer = await cluster.add()
        assert answer.status is AnswerStatus.OK
        status = await cluster.status(server_id)
        assert status is not None
        assert status.snapshot_index > 10


@pytest.mark.ci
@pytest.mark.parametrize(
    ("kind", "state"),
    [
        ("memory", "json"),
        ("memory", "wal"),
        pytest.param("tcp", "wal", marks=pytest.mark.process),
        pytest.param("tcp", "json", marks=pytest.mark.process),
    ],
)
async def test_killed_nodes_recover_from_snapshot_and_log(kind: str, state: str, tmp_path: Path) -> None:
    """§5.1: the snapshot contains the compacted entries and the sessions, in which clients continue (§6.3)."""
    async with compacting(kind, tmp_path, state) as cluster:
        await write(cluster, 0)
        for server_id in ("n1", "n2", "n3"):
            await compacted(cluster, server_id)
        for server_id in ("n1", "n2", "n3"):
            await cluster.kill_node(server_id)
        for server_id in ("n1", "n2", "n3"):
            await cluster.start_node(server_id)
        sessions = dict(cluster.client._lanes._sessions)
        assert await has_all(cluster, 60)
        await write(cluster, 60, 10)
        assert cluster.client._lanes._sessions == sessions
    async with make(kind, data=tmp_path) as cluster:
        assert await has_all(cluster, 70)
        for server_id in ("n1", "n2", "n3"):
            status = await cluster.status(server_id)
            assert status is not None
            assert status.snapshot_index > 10
