"""A renamed class does not start empty beside its data."""

import pytest

from tests.objects.hosts import Hosts
from tfraft import Replicated, TypeMismatch, command, query
from tfraft.node.reporting.status import ObjectCondition
from tfraft.node.service.methods.object_status import object_statuses
from tfraft.objects.definition import type_of
from tfraft.objects.deploys.renamed_classes import RenamedClasses
from tfraft.store import registry
from tfraft.store.state.database import Database

FIELDS = {"accounts": dict[str, int], "fee": int, "unused": dict[str, int]}


def class_named(title, fields=FIELDS, **options):
    def fill(self) -> None:
        self.accounts["ada"] = 5
        self.fee = 1

    def count(self) -> int:
        return len(self.accounts)

    members = {"__annotations__": fields, "fill": command(fill), "count": query(count)}
    return type(title, (Replicated,), members, **options)


Ledger = class_named("Ledger")
Bank = class_named("Bank")


def with_ledger(count=1):
    hosts = Hosts(*[Ledger] * count)
    hosts.caller(Ledger).fill.blocking()
    return hosts


def count_after_restart(hosts, cls, *others):
    hosts.start(0, cls, *others)
    return hosts.caller(cls).count.blocking()


@pytest.mark.parametrize("fields", [FIELDS, FIELDS | {"new": int}, {"accounts": dict[str, int]}, {"other": int}])
def test_a_class_without_data_is_refused_beside_data_without_a_class(fields):
    with pytest.raises(TypeMismatch, match=r'name="Ledger".*name="Bank"'):
        count_after_restart(with_ledger(), class_named("Bank", fields))


def test_data_without_stored_shapes_count():
    hosts = with_ledger()
    registry.run(hosts.database, [b"HDEL", b"tf-raft:object:Ledger", b"$shapes"])
    with pytest.raises(TypeMismatch, match="data of Ledger without a loaded class"):
        count_after_restart(hosts, Bank)


def test_the_refusal_names_each_object_without_a_class():
    hosts = with_ledger()
    hosts.start(0, till := class_named("Till", name="Till"))
    hosts.caller(till).fill.blocking()
    with pytest.raises(TypeMismatch, match=r'name="Ledger".* or .*name="Till"'):
        count_after_restart(hosts, Bank)


@pytest.mark.parametrize(("name", "count"), [("Ledger", 1), ("Bank", 0)])
def test_an_explicit_name_ends_the_refusal(name, count):
    assert count_after_restart(with_ledger(), class_named("Bank", name=name)) == count


def test_a_class_with_the_same_fields_is_new_if_the_other_class_is_loaded():
    assert count_after_restart(with_ledger(), Bank, Ledger) == 0


def test_a_class_that_has_data_is_not_refused():
    hosts = with_ledger()
    hosts.start(0, Bank, Ledger)
    hosts.caller(Bank).fill.blocking()
    assert count_after_restart(hosts, Bank) == 1


def test_deleting_the_other_data_ends_the_refusal():
    hosts = with_ledger()
    with pytest.raises(TypeMismatch):
        count_after_restart(hosts, Bank)
    registry.run(hosts.database, [b"DEL", b"tf-raft:object:Ledger", b"tf-raft:object:Ledger:accounts"])
    assert hosts.caller(Bank).count.blocking() == 0


@pytest.mark.parametrize("place", [0, 1])
def test_old_callers_are_served_during_the_deploy_of_a_refused_class(place):
    hosts = with_ledger(2)
    hosts.start(place, Bank)
    with pytest.raises(TypeMismatch, match="data of Ledger without a loaded class"):
        hosts.caller(Bank).fill.blocking()
    assert hosts.caller(Ledger).count.blocking() == 1


def test_a_server_that_has_both_classes_takes_over():
    hosts = with_ledger(2)
    hosts.start(1, Bank, Ledger)
    assert count_after_restart(hosts, Bank) == 0


def test_the_status_shows_the_refusal():
    hosts = with_ledger()
    hosts.start(0, Bank)
    assert [one.condition for one in object_statuses(hosts.runners[0], hosts.database)] == [ObjectCondition.REFUSED]


@pytest.mark.parametrize(("had_latest_data", "is_refused"), [(True, False), (False, True)])
def test_the_keys_are_searched_again_only_if_the_server_had_outdated_data(had_latest_data, is_refused):
    renamed = RenamedClasses([b"Bank"])
    renamed.has_latest_data = lambda: had_latest_data
    renamed.refusal_of(type_of(Bank), Database())
    renamed.has_latest_data = lambda: True
    assert (renamed.refusal_of(type_of(Bank), with_ledger().database) is not None) == is_refused
