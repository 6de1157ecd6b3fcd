"""What a local cluster says about missing nodes is true."""

import sys

import pytest

from tests.support.cluster_lab import make, others
from tests.support.recorder import eventually
from tfraft import GrpcCluster, OutcomeUnknown, Unavailable
from tfraft.clusters.directing import quorum_of


@pytest.mark.virtual_time
async def test_new_nodes_of_a_change_are_no_voters():
    async with make("memory", 3) as cluster:
        await cluster.kill_node("n1")
        await cluster.kill_node("n2")
        answer = await cluster.change(["n3", "n4", "n5"], timeout_s=1)
        assert answer.reason.endswith("n1 n2 not running, 1 of 3 left: no quorum, which is 2")


@pytest.mark.virtual_time
async def test_learners_are_no_voters():
    async with make("memory", 3) as cluster:
        for name in ("n4", "n5"):
            await cluster.add(name, learner=True)
        await cluster.kill_node("n1")
        await cluster.kill_node("n2")
        with pytest.raises((Unavailable, OutcomeUnknown), match="1 of 3 left: no quorum"):
            await cluster.as_client().with_timeout(1).set("a", 1)


@pytest.mark.virtual_time
async def test_learners_are_no_voters_if_no_node_runs():
    async with make("memory", 3) as cluster:
        await cluster.add("n4", learner=True)
        for member in cluster.members:
            await cluster.kill_node(member.server_id)
        assert (await quorum_of(cluster)).voters == ("n1", "n2", "n3")


@pytest.mark.process
@pytest.mark.skipif(sys.platform != "linux", reason="needs Linux: prlimit")
async def test_process_whose_disk_is_too_full_for_its_log_reports_the_cause():
    import resource

    async with GrpcCluster(3) as cluster:
        node = others(cluster)[0]
        running = cluster._nodes._running[node]
        running.stop_listening()  # Its last event may be lost, too.
        resource.prlimit(running.process._process.pid, resource.RLIMIT_FSIZE, (0, 0))
        await cluster.set("a", 1)
        await eventually(lambda: any(member.detail for member in cluster.members))
        assert "File too large" in next(member.detail for member in cluster.members if member.server_id == node)
