"""A doctor that cannot reach all servers at the addresses that they advertise."""

import pytest

from tests.support.outside_view import RECENT_S, SILENT_S, status_of
from tfraft.server.health.cluster_status import ClusterStatus
from tfraft.tools.doctor.facts import Facts
from tfraft.tools.doctor.rules import examine


def diagnoses(*answers, **more_facts):
    statuses = {status.server_id: status for status in answers}
    voters = answers[0].voters
    silent = {server: "there is no answer" for server in voters if server not in statuses}
    facts = Facts(ClusterStatus(voters, statuses), silent, **more_facts)
    return [(diagnosis.name, "".join(diagnosis.servers)) for diagnosis in examine(facts)]


@pytest.mark.parametrize(
    ("voters", "answering", "others"),
    [("abc", "a", "bc"), ("abc", "b", "ac"), ("abc", "ab", "c"), ("abc", "bc", "a"), ("abcde", "bc", "ade")],
)
def test_members_of_a_working_cluster_are_only_out_of_reach(voters, answering, others):
    contacts = {"a": dict.fromkeys(voters[1:], RECENT_S)}
    answers = [status_of(server, voters, **contacts.get(server, {"a": RECENT_S})) for server in answering]
    assert diagnoses(*answers) == [("out-of-reach", server) for server in others]


def test_voter_that_is_silent_for_the_leader_too_is_down():
    leader = status_of("a", "abc", b=RECENT_S, c=SILENT_S)
    assert diagnoses(leader) == [("no-spare", "ab"), ("out-of-reach", "b"), ("down", "c")]


def test_leader_in_contact_with_a_minority_has_no_quorum_before_it_steps_down():
    leader = status_of("a", "abcde", b=RECENT_S, c=SILENT_S, d=SILENT_S, e=SILENT_S)
    assert diagnoses(leader)[0] == ("no-quorum", "bcde")


def test_follower_of_a_silent_leader_is_no_sign_of_a_quorum():
    assert diagnoses(status_of("b", "abc", a=SILENT_S)) == [("no-quorum", "ac"), ("down", "a"), ("down", "c")]


def test_node_of_a_local_cluster_is_down_before_the_leader_notices():
    leader = status_of("a", "abc", b=RECENT_S, c=RECENT_S)
    assert diagnoses(leader, is_local=True) == [("no-quorum", "bc"), ("down", "b"), ("down", "c")]
