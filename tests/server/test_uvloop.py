"""A cluster runs on uvloop: nodes use only what asyncio guarantees for every event loop."""

import pytest

from tfraft import MemoryCluster

uvloop = pytest.importorskip("uvloop", reason="needs Linux or macOS: Windows has no uvloop")


def test_cluster_on_uvloop_survives_a_leader_crash() -> None:
    """For a timer that is already due, uvloop returns a handle without a time."""

    async def run() -> bytes | None:
        async with MemoryCluster(3) as cluster:
            await cluster.set("a", "1")
            assert cluster.leader is not None
            await cluster.kill_node(cluster.leader[0])
            return await cluster.get("a")

    assert uvloop.run(run()) == b"1"
