"""The history for watches, and the entries that a snapshot leaves in the log, give way when memory is short."""

import asyncio
from types import SimpleNamespace

import pytest

from tfraft import MemoryCluster
from tfraft.node.service.space.limits import INTERVAL_S, UNLIMITED, Limits, Resources

MB = 10**6


async def filled(cluster, room_bytes):
    """The node of this cluster with 3 MB of old values, and its limits after they have watched a gauge for a while."""
    for _ in range(60):
        await cluster.set("key", bytes(MB // 20))
    node = cluster._running_nodes._nodes["n1"]
    taken = asyncio.Future()
    node.take_snapshot(taken.set_result)
    await taken
    gauge = SimpleNamespace(spare_memory_bytes=lambda _: room_bytes, spare_disk_bytes=lambda: UNLIMITED)
    service = node.service
    limits = Limits(service.node, service.store, service.admission.writes, Resources(gauge, 1))
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(limits.watch(), 2.5 * INTERVAL_S)
    return node, limits


@pytest.mark.parametrize(("room_bytes", "kept_bytes"), [(100 * MB, 3 * MB), (-MB, MB / 2)])
@pytest.mark.virtual_time
async def test_log_is_shortened_only_if_memory_is_short(room_bytes, kept_bytes):
    async with MemoryCluster(1) as cluster:
        node, _ = await filled(cluster, room_bytes)
        log = node.raft.state.log
        assert log.size_bytes(log.base_index + 1, log.last_index) == pytest.approx(kept_bytes, rel=0.1)


@pytest.mark.parametrize(("room_bytes", "kept_bytes"), [(100 * MB, 3 * MB), (-MB, MB)])
@pytest.mark.virtual_time
async def test_history_is_shortened_only_if_memory_is_short(room_bytes, kept_bytes):
    async with MemoryCluster(1) as cluster:
        node, _ = await filled(cluster, room_bytes)
        assert node.service.store.feed.size_bytes == pytest.approx(kept_bytes, rel=0.1)


@pytest.mark.virtual_time
async def test_burst_that_takes_all_memory_for_a_moment_leaves_the_history():
    async with MemoryCluster(1) as cluster:
        node, limits = await filled(cluster, 40 * MB)
        limits.gauge.spare_memory_bytes = lambda _: 0
        limits.check()
        assert node.service.store.feed.size_bytes == pytest.approx(3 * MB, rel=0.1)


@pytest.mark.virtual_time
async def test_history_that_can_be_given_up_causes_no_refusal():
    async with MemoryCluster(1) as cluster:
        _, limits = await filled(cluster, 8 * MB)
        limits.gauge.spare_memory_bytes = lambda _: -MB // 2
        limits.check()
        assert limits.shortage is None
