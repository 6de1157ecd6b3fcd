"""A leader that refuses the doctor's certificate."""

from dataclasses import replace

from tests.support.node_lab import Lab, heartbeat
from tfraft.server.health.cluster_status import ClusterStatus
from tfraft.tools.doctor.facts import Facts
from tfraft.tools.doctor.rules import examine


def test_leader_that_only_refuses_us_is_not_reported_as_missing():
    lab = Lab()
    lab.receive(heartbeat(leader="b"))
    followers = {name: replace(lab.node.status(), server_id=name) for name in "ac"}
    facts = Facts(ClusterStatus({}, followers), silent={"b": "it refuses our certificate"}, refused={"b": ""})
    assert [diagnosis.name for diagnosis in examine(facts)] == ["refused"]
