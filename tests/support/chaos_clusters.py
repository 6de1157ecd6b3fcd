"""For tests that use a `ChaosCluster` of real processes."""

from tfraft.node.reporting.status import NodeStatus
from tfraft.testing.chaos.chaos_cluster import TIMEOUT_S, ChaosCluster, wait_until


async def wait_for_leader(cluster: ChaosCluster) -> NodeStatus:
    """The status of the leader, as soon as there is one. Raises Unavailable after a timeout."""
    leader: NodeStatus | None = None

    async def is_elected() -> bool:
        nonlocal leader
        leader = await cluster.leader()
        return leader is not None

    await wait_until(is_elected, TIMEOUT_S, lambda: "a leader")
    assert leader is not None
    return leader
