"""`tf-raft status --can-lose 1` agrees with the search of the summary that older scripts use."""

import re
from dataclasses import replace

import pytest

from tests.support.outside_view import RECENT_S, status_of
from tfraft.clusters.cluster import Member, NodeState
from tfraft.clusters.health import ClusterHealth, describe_health, quorum_in, serves_and_can_lose
from tfraft.node.reporting.status import ObjectStatus
from tfraft.trace.step import Network

TROUBLES = {
    "none": {},
    "no leader": {"role": "pre-candidate", "leader_id": None},
    "full disk": {"metrics": [("writes_refused", {"reason": "disk"}, 1)]},
    "migration": {"objects": [ObjectStatus("Ledger", "migrating")]},
}


def quorum_with(voters, answering, trouble):
    heard_s = dict.fromkeys(answering, RECENT_S)
    statuses = dict.fromkeys(voters)
    statuses |= {name: replace(status_of(name, voters, **heard_s), **TROUBLES[trouble]) for name in answering}
    members = [Member(name, name, NodeState.RUNNING if statuses[name] else NodeState.FAILED) for name in voters]
    return quorum_in(ClusterHealth(tuple(members), statuses, Network()))


@pytest.mark.parametrize("trouble", TROUBLES)
@pytest.mark.parametrize("answering", ["a", "ab", "abc", "abcd", "bcde", "abcde"])
def test_result_agrees_with_the_summary(answering, trouble):
    quorum = quorum_with("abcde", answering, trouble)
    is_found = re.match("(healthy|degraded) .* can lose [1-9]", describe_health(quorum)) is not None
    assert serves_and_can_lose(quorum, 1) == is_found


@pytest.mark.parametrize(("answering", "most"), [("abc", 0), ("abcd", 1), ("abcde", 2)])
def test_working_cluster_passes_up_to_its_number_of_spare_voters(answering, most):
    quorum = quorum_with("abcde", answering, "none")
    assert [count for count in (1, 2, 3) if serves_and_can_lose(quorum, count)] == list(range(1, most + 1))
