"""Which answers at the addresses of its founders keep a server from being ready, or from serving."""

import pytest

from tfraft.adapters.network.wire.identity import Identification, related_id
from tfraft.core.configuration import Configuration
from tfraft.server.joining.other_clusters import FORGET_AFTER_S, OtherClusters

OLD = "0" * 32
OURS = related_id(OLD, "1" * 32)
SIBLING = related_id(OLD, "2" * 32)
UNRELATED = "3" * 32
ALL = {"n1": "a:1", "n2": "a:2", "n3": "a:3"}
ALONE = Configuration.of({"n1": "a:1"})
RESTORED = Identification(SIBLING, "n2", "n2", members=(("n2", "a:2"),))


def member_of(cluster_id, leader):
    return Identification(cluster_id, "n2", leader, members=tuple(ALL.items()))


def having_found(answer):
    found = OtherClusters("n1", OURS, "a:1", ["a:2", "a:3"])
    found.record("a:2", answer, 0)
    found.record("a:3", None, 0)
    return found


@pytest.mark.parametrize(
    ("answer", "is_ready", "kinds"),
    [
        pytest.param(None, True, [], id="stopped"),
        pytest.param(Identification("", "n2"), True, [], id="empty"),
        pytest.param(Identification(OURS, "n2"), True, [], id="joining"),
        pytest.param(member_of(OLD, ""), True, [], id="old, without a leader"),
        pytest.param(member_of(OLD, "n3"), False, ["two-clusters"], id="old, with a leader"),
        pytest.param(RESTORED, False, ["two-clusters"], id="also restored"),
        pytest.param(Identification(SIBLING, "n2"), False, ["two-clusters"], id="also restored, starting"),
        pytest.param(member_of(UNRELATED, "n3"), False, ["two-clusters"], id="unrelated"),
    ],
)
def test_single_server_judges_the_answer_of_a_founder(answer, is_ready, kinds):
    found = having_found(answer)
    assert (not found.why_not_ready(ALONE), [problem.kind for problem in found.problems()]) == (is_ready, kinds)


def test_majority_reports_a_stray_server_and_stays_ready():
    found = having_found(RESTORED)
    assert (found.why_not_ready(Configuration.of(ALL)), len(found.problems())) == ("", 1)


def test_single_server_is_not_ready_before_it_has_tried_each_address():
    found = OtherClusters("n1", OURS, "a:1", ["a:2", "a:3"])
    found.record("a:2", None, 0)
    assert (found.why_not_ready(ALONE), found.problems()) == ("n1 is checking that no other cluster runs at a:3", [])


def test_member_of_a_majority_is_ready_before_it_has_asked():
    assert OtherClusters("n1", OURS, "a:1", ["a:2", "a:3"]).why_not_ready(Configuration.of(ALL)) == ""


def test_rival_that_has_stopped_counts_for_the_time_of_a_restart():
    found = having_found(RESTORED)
    found.record("a:2", None, FORGET_AFTER_S - 1)
    assert found.why_not_ready(ALONE)
    found.record("a:2", None, FORGET_AFTER_S)
    assert (found.why_not_ready(ALONE), found.problems()) == ("", [])


def test_old_server_that_has_stopped_is_forgotten_at_once():
    found = having_found(member_of(OLD, "n3"))
    found.record("a:2", None, 0)
    assert (found.why_not_ready(ALONE), found.problems()) == ("", [])


def test_rival_that_returns_without_data_is_forgotten_at_once():
    found = having_found(RESTORED)
    found.record("a:2", Identification("", "n2"), 0)
    assert (found.why_not_ready(ALONE), found.problems()) == ("", [])


def test_starting_server_that_turns_out_to_be_an_old_one_is_forgotten_at_once():
    found = having_found(Identification(OLD, "n2"))
    found.record("a:2", member_of(OLD, ""), 0)
    assert (found.why_not_ready(ALONE), found.problems()) == ("", [])


@pytest.mark.parametrize(
    ("answer", "configuration_index", "refuses"),
    [
        pytest.param(member_of(UNRELATED, "n3"), 0, True, id="stray"),
        pytest.param(member_of(related_id(UNRELATED, "4" * 32), "n3"), 0, True, id="stray of a restored cluster"),
        pytest.param(member_of(UNRELATED, "n3"), 7, False, id="restored, recovered, grown or shrunk"),
        pytest.param(member_of(UNRELATED, ""), 0, False, id="no leader"),
        pytest.param(member_of(SIBLING, "n3"), 0, False, id="a copy of our cluster"),
        pytest.param(Identification(UNRELATED, "n2", "n2", members=(("m1", "a:1"),)), 0, False, id="reused address"),
        pytest.param(Identification(UNRELATED, "n2", "n2", members=(("n1", "b:1"),)), 0, False, id="reused id"),
    ],
)
def test_only_a_stray_refuses_backups(answer, configuration_index, refuses):
    assert bool(having_found(answer).why_no_backups(ALONE, configuration_index)) == refuses


@pytest.mark.parametrize("answer", [None, member_of(UNRELATED, "")], ids=["restart", "election"])
def test_stray_keeps_refusing_for_the_time_of_a_restart_or_an_election_in_its_former_cluster(answer):
    found = having_found(member_of(UNRELATED, "n3"))
    found.record("a:2", answer, FORGET_AFTER_S - 1)
    assert found.why_no_backups(ALONE, 0)
    found.record("a:2", answer, FORGET_AFTER_S)
    assert found.why_no_backups(ALONE, 0) == ""


@pytest.mark.parametrize(
    ("answer", "configuration", "index", "refuses"),
    [
        pytest.param(member_of(UNRELATED, "n3"), ALONE, 0, True, id="stray"),
        pytest.param(RESTORED, ALONE, 7, True, id="restored twice"),
        pytest.param(member_of(OLD, "n3"), ALONE, 7, True, id="restored beside the old cluster"),
        pytest.param(member_of(OLD, ""), ALONE, 7, False, id="restored beside the rest of the old cluster"),
        pytest.param(RESTORED, Configuration.of(ALL), 7, False, id="in the majority"),
        pytest.param(member_of(UNRELATED, "n3"), ALONE, 7, False, id="a stranger at a former address"),
        pytest.param(Identification(UNRELATED, "n2", "n2"), ALONE, 0, False, id="a stranger beside a lone founder"),
        pytest.param(RESTORED, Configuration(), 0, False, id="waiting to join"),
    ],
)
def test_only_an_outnumbered_server_refuses_clients(answer, configuration, index, refuses):
    assert bool(having_found(answer).why_no_clients(configuration, index)) == refuses
