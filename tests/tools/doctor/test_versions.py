"""What the doctor says during and after an upgrade."""

from dataclasses import replace

import pytest

from tests.support.node_lab import Lab
from tfraft.server.health.cluster_status import ClusterStatus
from tfraft.tools.doctor.facts import Facts
from tfraft.tools.doctor.versions import held_back, old_cluster_version, too_old, unsupported_release


def node(server, cluster_version, accepted_version=3, **fields):
    versions = {"cluster_version": cluster_version, "newest_version": 3, "accepted_version": accepted_version}
    return replace(Lab().node.status(), server_id=server, version="0.2.0", **versions, **fields)


def released(server):
    return replace(node(server, 0), version="0.1.0", newest_version=0, accepted_version=0)


def found(rule, *statuses):
    facts = Facts(ClusterStatus({}, {status.server_id: status for status in statuses}))
    return [(one.what, one.why) for one in rule(facts)]


def test_released_server_is_too_old_once_the_version_has_moved():
    why = "It runs tf-raft 0.1.0, and the cluster has version 3. The others refuse it."
    assert found(too_old, node("n1", 3), released("n2")) == [("n2 is too old for this cluster.", why)]


def test_released_server_is_not_too_old_before():
    assert found(too_old, node("n1", 0), released("n2")) == []


@pytest.mark.parametrize(("version", "count"), [(0, 1), (6, 1), (7, 0)])
def test_cluster_version_that_allows_no_writes_is_reported(version, count):
    assert len(found(old_cluster_version, node("n1", version, 7, commit_index=5), released("n2"))) == count


def test_cluster_that_is_being_founded_has_no_old_version():
    assert found(old_cluster_version, node("n1", 0, 7, commit_index=0)) == []


def test_cluster_of_old_servers_alone_still_takes_writes():
    assert found(old_cluster_version, node("n1", 3, commit_index=5)) == []


@pytest.mark.parametrize(("release", "count"), [("0.1.0", 1), ("0.4.0", 1), ("0.5.0", 0), ("0.14.0", 0), ("", 0)])
def test_server_that_reports_too_little_for_the_doctor_is_named(release, count):
    assert len(found(unsupported_release, replace(node("n1", 3), version=release))) == count


def test_server_that_holds_the_cluster_back_is_named():
    why = "n2 has the setting max_cluster_version; n1 and n2 have 0.2.0 (3); the cluster has version 2."
    what = "The cluster is held at version 2: newer commands are refused."
    assert found(held_back, node("n1", 2), node("n2", 2, accepted_version=2)) == [(what, why)]


def test_setting_that_came_too_late_holds_nothing_back():
    assert found(held_back, node("n1", 3, accepted_version=2)) == []
