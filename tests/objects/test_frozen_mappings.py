"""A `frozendict` cannot be changed, but its values can."""

import builtins
from dataclasses import dataclass
from datetime import datetime
from decimal import Decimal
from zoneinfo import ZoneInfo

import pytest

from tests.objects.holder import Holder
from tests.objects.test_state import stored
from tfraft import CommandError

frozendict = getattr(builtins, "frozendict", None)
pytestmark = pytest.mark.skipif(frozendict is None, reason="frozendict is new in Python 3.15")


@dataclass
class Account:
    cents: int


@dataclass
class Closed:
    reason: str


def add_cent(self):
    self.x["ada"].cents += 1


def test_a_change_inside_a_frozendict_is_stored():
    one = stored(frozendict[str, Account], frozendict(ada=Account(1)))
    one.change(add_cent)
    assert one.look(lambda self: self.x) == frozendict(ada=Account(2))


def test_a_change_inside_a_frozendict_with_a_union_of_records_is_stored():
    one = stored(frozendict[str, Account | Closed], frozendict(ada=Account(1)))
    one.change(add_cent)
    assert repr(one.look(lambda self: self.x)) == repr(frozendict(ada=Account(2)))


def test_a_query_cannot_change_a_value_of_a_frozendict():
    with pytest.raises(CommandError, match="changes a field"):
        stored(frozendict[str, Account], frozendict(ada=Account(1))).look(add_cent)


def test_an_object_that_a_frozendict_shares_is_not_changed_in_only_one_place():
    account = Account(1)
    one = stored(frozendict[str, Account], frozendict(ada=account, bob=account))
    with pytest.raises(CommandError, match="same object in another place"):
        one.change(add_cent)


def test_a_time_in_a_frozendict_keeps_its_zone():
    zone = ZoneInfo("Europe/Berlin")
    one = stored(frozendict[str, datetime], frozendict(ada=datetime(2024, 1, 2, tzinfo=zone)))
    assert one.look(lambda self: self.x["ada"].tzinfo) == zone


def test_equal_frozendicts_are_one_key():
    one = stored(dict[frozendict[str, Decimal], int], {frozendict(b=Decimal("1.0"), a=Decimal(2)): 1})
    one.change(lambda self: self.x.update({frozendict(a=Decimal(2), b=Decimal("1.00")): 2}))
    assert one.look(lambda self: list(self.x.values())) == [2]


@pytest.mark.parametrize("names", ["ab", "ba"])
def test_a_key_that_release_0_14_has_stored_without_an_index_is_found(names):
    one = Holder({"x": dict[frozendict[str, int], int], "y": int})
    one.assign(y=1)
    one.run("HSET", "tf-raft:object:Holder:x", '{"b":1,"a":1}', "5")
    assert one.look(lambda self: self.x[frozendict.fromkeys(names, 1)]) == 5
