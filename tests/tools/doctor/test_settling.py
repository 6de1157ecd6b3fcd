"""The doctor looks again while the state of a cluster may be about to change."""

import pytest

from tests.support.recorder import run_virtually
from tfraft import MemoryCluster
from tfraft.node.reporting.status import NodeStatus
from tfraft.server.health.cluster_status import ClusterStatus
from tfraft.tools.doctor.facts import Facts
from tfraft.tools.doctor.facts_from_cluster import collect_settled, facts_of, may_change


def status(server_id, role, leader_id, heard_s):
    voters = dict.fromkeys("abc", "")
    return NodeStatus(server_id, role, 1, None, leader_id, 1, 1, 1, 1, voters, [], heard_s=heard_s)


@pytest.mark.parametrize(("heard_s", "waits"), [({}, True), ({"a": 5.0}, False)], ids=["restarted", "cut off"])
def test_doctor_waits_for_a_follower_only_if_it_has_had_no_contact_since_its_start(heard_s, waits):
    statuses = {
        "a": status("a", "leader", "a", {}),
        "b": status("b", "follower", "a", {"a": 0.0}),
        "c": status("c", "follower", None, heard_s),
    }
    assert may_change(Facts(ClusterStatus({}, statuses))) is waits


def test_restarted_voter_of_a_minority_is_not_called_missing():
    async def story():
        async with MemoryCluster(5, seed=1) as cluster:
            for server in ("n1", "n2", "n3", "n4"):
                await cluster.kill_node(server)
            await cluster.start_node("n1")
            return await collect_settled(lambda: facts_of(cluster))

    assert run_virtually(story()).quorum.connected == ("n1", "n5")
