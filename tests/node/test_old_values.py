"""The entries that a snapshot leaves in the log give way when memory is short."""

import asyncio
from types import SimpleNamespace

import pytest

from tfraft import MemoryCluster
from tfraft.node.service.space.limits import INTERVAL_S, UNLIMITED, Limits, Resources

MB = 10**6


@pytest.mark.parametrize(("room_bytes", "kept_bytes"), [(100 * MB, 3 * MB), (2 * MB, MB), (-MB, MB / 4)])
@pytest.mark.virtual_time
async def test_kept_entries_get_half_of_the_memory_that_is_left(room_bytes, kept_bytes):
    async with MemoryCluster(1) as cluster:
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
            await asyncio.wait_for(limits.watch(), 2 * INTERVAL_S)
        log = node.raft.state.log
        assert log.size_bytes(log.base_index + 1, log.last_index) == pytest.approx(kept_bytes, rel=0.1)
