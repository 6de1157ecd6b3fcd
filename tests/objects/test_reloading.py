"""A class that is reloaded or defined again never gives a wrong answer, and its error says what to do."""

import sys
from dataclasses import make_dataclass
from enum import Enum
from types import ModuleType

import pytest

from tests.objects.holder import echoing
from tests.objects.hosts import Hosts
from tests.objects.reloading import new_tally, reload_in_place
from tfraft import Refused, TypeMismatch, query

AUTORELOAD = "IPython.extensions.autoreload"
ADVICE = "Tally was changed while in use, as by %autoreload: restart Python"


def edit_default(cls):
    """What IPython 9 does if only a default has been edited."""
    cls.total = 100


@pytest.fixture
def with_autoreload(monkeypatch):
    monkeypatch.setitem(sys.modules, AUTORELOAD, ModuleType(AUTORELOAD))


def hosts_with_five(*classes):
    hosts = Hosts(*classes)
    tally = hosts.caller(new_tally())
    tally.add.blocking(5)
    return hosts, tally


@pytest.mark.parametrize("reload", [reload_in_place, edit_default])
def test_a_reloaded_class_refuses_a_query_instead_of_returning_the_default(reload, with_autoreload):
    tally = new_tally().in_memory()
    tally.add.blocking(5)
    reload(type(tally))
    with pytest.raises(Refused, match=ADVICE):
        tally.read.blocking()


def test_a_new_object_of_a_reloaded_class_works_and_the_old_one_stays_refused():
    cls = new_tally()
    old = cls.in_memory()
    reload_in_place(cls)
    assert cls.in_memory().add.blocking(1) == 1
    with pytest.raises(Refused, match=ADVICE):
        old.add.blocking(1)


def test_a_default_can_be_patched_while_its_field_has_no_data(monkeypatch, with_autoreload):
    tally = new_tally().in_memory()
    monkeypatch.setattr(type(tally), "total", 3)
    assert tally.read.blocking() == 3


def test_a_field_with_data_can_be_patched_by_a_test(monkeypatch):
    monkeypatch.delitem(sys.modules, AUTORELOAD, raising=False)
    tally = new_tally().in_memory()
    tally.add.blocking(5)
    monkeypatch.setattr(type(tally), "total", 3)
    assert tally.read.blocking() == 3


def test_assigning_a_field_whose_default_was_reloaded_says_what_to_do():
    tally = new_tally().in_memory()
    edit_default(type(tally))
    with pytest.raises(AttributeError, match=ADVICE):
        tally.add.blocking(1)


def test_calling_a_method_that_a_reload_has_added_says_what_to_do():
    tally = new_tally().in_memory()
    type(tally).twice = query(lambda self: 2 * self.total)
    with pytest.raises(Refused, match=ADVICE):
        tally.twice.blocking()


def test_a_subclass_and_a_second_object_do_not_count_as_a_reload():
    cls = new_tally()
    objects = [cls.in_memory(), cls.in_memory(), type("Child", (cls,), {}).in_memory()]
    assert [tally.add.blocking(1) for tally in objects * 2] == [1, 1, 1, 2, 2, 2]


def test_leadership_moves_to_a_server_whose_class_was_not_reloaded():
    hosts, tally = hosts_with_five(new_tally(), new_tally(), new_tally())
    reload_in_place(hosts.classes[0])
    reload_in_place(hosts.classes[1])
    assert (tally.add.blocking(1), hosts.leader, hosts.moves) == (6, 2, 1)


def test_leadership_stays_if_all_servers_have_the_reloaded_class():
    cls = new_tally()
    hosts, tally = hosts_with_five(cls, cls, cls)
    reload_in_place(cls)
    with pytest.raises(Refused, match=ADVICE):
        tally.add.blocking(1)
    assert hosts.moves == 0


def test_a_record_that_is_defined_again_is_refused_with_advice():
    first, second = (make_dataclass("Item", [("count", int)]) for _ in range(2))
    with pytest.raises(TypeMismatch, match="two classes are named `Item`: move it to a module of its own"):
        echoing(first).echo.blocking(second(1))


def test_an_enum_that_is_defined_again_is_refused_with_advice():
    first, second = (Enum("Size", ["SMALL"]) for _ in range(2))
    with pytest.raises(TypeMismatch, match="two classes are named `Size`: move it to a module of its own"):
        echoing(first).echo.blocking(second.SMALL)
