"""What servers report during the deploy of a changed class, and what the doctor and the metrics make of it."""

from contextlib import suppress
from dataclasses import replace

import msgspec
import pytest

from tests.objects.hosts import Hosts
from tests.support.node_lab import Lab
from tests.tools.check_class.test_class_check import Renamed, Shop, WithNumbers, accounts_of
from tests.tools.doctor.test_reported_metrics import classes
from tfraft import TfRaftError
from tfraft.node.reporting.status import NodeStatus, ObjectStatus
from tfraft.node.service.methods.object_status import object_statuses
from tfraft.server.health.cluster_status import ClusterStatus
from tfraft.tools.dashboard.metrics import exposition
from tfraft.tools.doctor.facts import Facts
from tfraft.tools.doctor.rules import examine


def deployed(cls, water="0"):
    hosts = Hosts(Shop)
    hosts.caller(Shop).fill.blocking(water)
    hosts.start(0, cls)
    return hosts


def call(hosts):
    with suppress(ValueError, TfRaftError):
        hosts.caller(WithNumbers).fill.blocking("0")


def condition_of(hosts):
    (status,) = object_statuses(hosts.runners[0], hosts.database)
    return status.condition


@pytest.mark.parametrize(
    ("cls", "condition"), [(Shop, "ready"), (WithNumbers, "pending"), (accounts_of(Renamed), "refused")]
)
def test_server_judges_its_class_without_a_call(cls, condition):
    assert condition_of(deployed(cls)) == condition


def test_server_that_is_catching_up_does_not_judge_its_class():
    hosts = deployed(Shop)
    assert object_statuses(hosts.runners[0], hosts.database, is_catching_up=True) == [ObjectStatus("Shop", "unknown")]


def test_migration_that_has_not_ended_is_reported():
    hosts = deployed(WithNumbers)
    hosts.runners[0].start_migration = lambda migration: None
    call(hosts)
    assert condition_of(hosts) == "migrating"


def test_failed_migration_is_reported():
    hosts = deployed(WithNumbers, water="")
    call(hosts)
    assert condition_of(hosts) == "failed"


def test_failed_migration_no_longer_counts_when_the_data_are_deleted():
    hosts = deployed(WithNumbers, water="")
    call(hosts)
    hosts.database.clear()
    assert condition_of(hosts) == "ready"


def test_class_with_a_lower_schema_than_the_data_is_outdated():
    hosts = deployed(Shop)
    hosts.database.get(b"tf-raft:object:Shop")[b"$schema"] = b"2"
    assert condition_of(hosts) == "outdated"


def test_overwritten_schema_does_not_break_the_status():
    hosts = deployed(Shop)
    hosts.database.get(b"tf-raft:object:Shop")[b"$schema"] = b"two"
    assert condition_of(hosts) == "refused"


def status_with(condition, schema=1):
    objects = [ObjectStatus("Shop", condition, "secret")]
    return replace(Lab().node.status(), objects=objects, metrics=classes(Shop=schema))


@pytest.mark.parametrize(
    ("a", "b", "names"),
    [
        ("failed", "ready", ["migration-failed"]),
        ("failed", "pending", ["migration-failed"]),
        ("migrating", "ready", ["migration-running"]),
        ("refused", "ready", ["class-refused"]),
        ("outdated", "outdated", ["class-outdated"]),
        ("pending", "ready", ["migration-pending"]),
        ("ready", "outdated", ["objects-missing"]),
        ("of a later release", "ready", ["objects-missing"]),
    ],
)
def test_doctor_advises_upgrading_the_others_only_if_the_deploy_may_go_on(a, b, names):
    statuses = {"a": replace(status_with(a, 2), server_id="a"), "b": replace(status_with(b), server_id="b")}
    diagnoses = examine(Facts(ClusterStatus({}, statuses)))
    assert [one.name for one in diagnoses if "Shop" in one.what] == names


def test_metric_has_the_condition_but_not_the_reason():
    text = exposition({"a": status_with("failed")}, "1").decode()
    assert 'tfraft_object_condition{condition="failed",node="a",object="Shop"} 1.0' in text
    assert "secret" not in text


def test_status_of_an_older_release_has_no_objects():
    document = msgspec.to_builtins(status_with("failed"))
    del document["objects"]
    assert msgspec.json.decode(msgspec.json.encode(document), type=NodeStatus).objects == []
