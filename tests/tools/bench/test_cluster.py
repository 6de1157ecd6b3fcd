"""A benchmark of one of our clusters during a change of the leader."""

import asyncio

from tests.support.cluster_lab import leader_after, leader_of, until
from tfraft.clusters.local.memory import MemoryCluster
from tfraft.support.terminal.progress import ProgressDisplay
from tfraft.tools.bench.plan import LoadPlan
from tfraft.tools.bench.run import StopRequests, run_load


async def test_killed_leader_causes_errors_and_the_benchmark_continues() -> None:
    async with MemoryCluster(3, redis_port=0) as cluster:
        plan = LoadPlan(
            addresses=tuple(member.redis for member in cluster.members),
            clients=6,
            keys=100,
            reads=0.3,
            read_mode="follower",
            duration_s=3600,
        )
        interrupts = StopRequests()
        load = asyncio.create_task(run_load(plan, ProgressDisplay(), interrupts))
        await writes_continue(cluster)
        old, term = leader_of(cluster)
        await cluster.kill_node(old)
        await leader_after(cluster, term)
        await writes_continue(cluster)
        interrupts.interrupt()
        result = await load
        assert result.lost_connections == 2, "a third of the clients was at the node that was killed"
        assert set(result.counts.errors) <= {"LOST", "UNKNOWN", "CLUSTERDOWN"}
        assert min(result.counts.reads().count, result.counts.writes().count) > 0
        assert result.keys_left == 0
        assert await cluster.execute([b"KEYS", b"bench:*"]) == b"*0\r\n"


async def writes_continue(cluster: MemoryCluster) -> None:
    """Wait until the leader has committed a hundred more entries."""

    async def commit_index() -> int:
        """0 without a leader, as during an election."""
        status = await cluster.status(cluster.leader[0]) if cluster.leader else None
        return status.commit_index if status else 0

    await until(commit_index)
    before = await commit_index()

    async def is_above() -> bool:
        return await commit_index() > before + 100

    await until(is_above)
