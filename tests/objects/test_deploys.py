"""Old and new versions of a class in one cluster."""

from dataclasses import dataclass, make_dataclass
from datetime import date, datetime
from decimal import Decimal
from enum import Enum, Flag, IntEnum
from typing import NamedTuple, TypedDict

import msgspec
import pydantic
import pytest

from tests.objects.holder import Holder
from tests.objects.hosts import Hosts
from tfraft import CommandError, Refused, Replicated, ResultUnknown, TypeMismatch, command, query

RECORDS = {
    "dataclass": lambda fields: make_dataclass("Item", fields),
    "model": lambda fields: pydantic.create_model("Item", **{name: (cls, default) for name, cls, default in fields}),
    "struct": lambda fields: msgspec.defstruct("Item", fields),
}


# --- Arguments and results ---


class Wish(pydantic.BaseModel):
    price: int


class NewWish(Wish):
    coupon: int = 0


@dataclass
class Receipt:
    total: int


@dataclass
class NewReceipt(Receipt):
    tax: int = 0


class Desk(Replicated):
    @command
    def book(self, wish: Wish) -> int:
        return wish.price

    @query
    def quote(self, price: int) -> int:
        return price

    @query
    def receipt(self) -> Receipt:
        return Receipt(50)

    @query
    def legacy(self) -> str:
        return "old"


class NewDesk(Replicated, name="Desk"):
    @command
    def book(self, wish: NewWish) -> int:
        return wish.price - wish.coupon

    @query
    def quote(self, price: int, discount: int = 5) -> int:
        return price - discount

    @query
    def receipt(self) -> NewReceipt:
        return NewReceipt(50, 7)


NEW_CALLS = [
    (lambda desk: desk.book.blocking(NewWish(price=50, coupon=10)), 40),
    (lambda desk: desk.quote.blocking(50, discount=10), 40),
    (lambda desk: desk.quote.blocking(50), 45),
    (lambda desk: desk.receipt.blocking(), NewReceipt(50, 7)),
]


@pytest.mark.parametrize(("call", "result"), NEW_CALLS)
def test_leadership_moves_to_a_host_that_understands_the_whole_call(call, result):
    assert call(Hosts(Desk, Desk, NewDesk).caller(NewDesk)) == result


def test_an_attribute_that_no_host_has_is_refused_with_its_name():
    with pytest.raises(TypeMismatch, match=r"Desk\.book has no attribute wish\.coupon on the leader"):
        Hosts(Desk, Desk).caller(NewDesk).book.blocking(NewWish(price=50, coupon=10))


def test_a_parameter_that_no_host_has_is_no_obstacle_unless_it_is_passed():
    assert Hosts(Desk, Desk).caller(NewDesk).quote.blocking(50) == 50


def test_leadership_moves_for_an_attribute_in_the_json_of_a_redis_client():
    words = [b"EVALMETHOD", b"Desk", b"book", b'{"wish": {"price": 50, "coupon": 10}}']
    assert Hosts(Desk, NewDesk).execute(words) == b"40"


@pytest.mark.parametrize("leader", [0, 1])
def test_leadership_stays_with_the_later_version_if_callers_need_both(leader):
    hosts = Hosts(Desk, NewDesk)
    hosts.leader = leader
    if leader:
        hosts.caller(Desk).legacy.blocking()
    hosts.caller(NewDesk).quote.blocking(50, 10)
    with pytest.raises(Refused, match=r"only a server with another version of Desk.*finish or roll back the deploy"):
        hosts.caller(Desk).legacy.blocking()


@pytest.mark.parametrize("make", RECORDS.values())
def test_leadership_moves_for_a_new_member_of_a_union_that_has_the_same_attributes(make):
    def desk_with(event):
        class Desk(Replicated):
            @query
            def name(self, given: list[event]) -> str:
                return type(given[0]).__name__

        return Desk

    booked, cancelled = (type(name, (make([("id", int, 0)]),), {}) for name in ("Booked", "Cancelled"))
    old, new = desk_with(booked), desk_with(booked | cancelled)
    assert Hosts(old, new).caller(new).name.blocking([cancelled(id=1)]) == "Cancelled"
    with pytest.raises(TypeMismatch):
        Hosts(old, old).caller(new).name.blocking([cancelled(id=1)])


def model_with(annotation, **options):
    return pydantic.create_model("Item", a=(annotation, ...), __config__=options)


def echo_of(annotation):
    class Echo(Replicated):
        @query
        def echo(self, given: annotation) -> str:
            return repr(given)

    return Echo


OTHER_TYPES = [
    (int, int | None, lambda _: None),
    (int, float, lambda _: 1.5),
    (model_with(int), model_with(int | str), lambda item: item(a="007")),
    (model_with(float), model_with(Decimal), lambda item: item(a="0.10000000000000000001")),
    (model_with(date), model_with(datetime), lambda item: item(a=datetime(2020, 1, 1))),
    (model_with(int), model_with(int, extra="allow"), lambda item: item(a=1, z=2)),
    (str, bytes, lambda _: b"hi"),
]


@pytest.mark.parametrize(("old", "new", "make"), OTHER_TYPES)
def test_leadership_moves_for_a_value_that_the_type_on_the_leader_would_change(old, new, make):
    assert Hosts(echo_of(old), cls := echo_of(new)).caller(cls).echo.blocking(make(new)) == repr(make(new))


@pytest.mark.parametrize(("old", "new", "make"), OTHER_TYPES)
def test_a_value_that_the_types_on_all_hosts_would_change_is_refused(old, new, make):
    with pytest.raises(TypeMismatch):
        Hosts(echo_of(old)).caller(echo_of(new)).echo.blocking(make(new))


def test_a_wider_type_of_the_caller_is_no_obstacle_for_a_value_that_fits():
    assert Hosts(echo_of(int)).caller(echo_of(int | str)).echo.blocking(7) == "7"


def test_a_redis_client_gets_the_error_for_its_typo_at_once():
    hosts = Hosts(Desk, Desk)
    hosts.stop(1)
    with pytest.raises(CommandError, match=r"RAISED.*has no parameter 'prize'"):
        hosts.execute([b"EVALMETHOD", b"Desk", b"quote", b'{"prize": 1}'])


def test_the_result_for_an_idempotency_key_is_not_read_with_other_numbers():
    def till_with(names):
        status = Enum("Status", names)

        class Till(Replicated):
            @command
            def pay(self) -> status:
                return status.PAID

        return Till

    old = till_with("NEW PAID").in_memory()
    old.once("key").pay.blocking()
    with pytest.raises(ResultUnknown, match=r"executed earlier.*means PAID"):
        till_with("NEW CANCELLED PAID").in_memory(upgrade_from=old).once("key").pay.blocking()


class Options(TypedDict):
    size: int


@pytest.mark.parametrize(
    ("annotation", "json"),
    [
        (Options, '{"size": 1, "more": 2}'),
        (list[Receipt], '[{"total": 1}, {"total": 1, "more": 2}]'),
        (dict[int, Wish | None], '{"1": null, "2": {"price": 1, "more": 2}}'),
        (pydantic.RootModel[list[Wish]], '[{"price": 1, "more": 2}]'),
        (msgspec.defstruct("Tagged", [("my_size", int)], tag=True, rename="camel"), '{"mySize": 1, "more": 2}'),
    ],
)
def test_an_attribute_that_would_be_ignored_is_refused_at_any_depth(annotation, json):
    class Taker(Replicated):
        @query
        def take(self, given: annotation) -> None: ...

    with pytest.raises(CommandError, match=r"has no attribute given\S*\.more"):
        Hosts(Taker).execute([b"EVALMETHOD", b"Taker", b"take", b'{"given": %b}' % json.encode()])


# --- Stored data ---


def shop_with(record):
    class Shop(Replicated):
        last: record | None = None

        @command
        def put(self, receipt: record) -> None:
            self.last = receipt

        @command
        def add(self) -> record:
            self.last.total += 1
            return self.last

    return Shop


def test_an_old_host_does_not_drop_a_new_attribute_while_the_new_host_is_down():
    old, new = shop_with(Receipt), shop_with(NewReceipt)
    hosts = Hosts(old, old, new)
    hosts.caller(new).put.blocking(NewReceipt(50, 7))
    hosts.stop(2)
    with pytest.raises(Refused, match=r"the data may have last\.tax.*: start the servers that are down.* are lost"):
        hosts.caller(old).add.blocking()


def test_an_old_host_that_was_restarted_later_does_not_take_a_new_attribute_for_a_removed_one():
    old, new = shop_with(Receipt), shop_with(NewReceipt)
    hosts = Hosts(old, old, new)
    hosts.caller(new).put.blocking(NewReceipt(50, 7))
    hosts.start(0, old)
    hosts.stop(2)
    with pytest.raises(Refused, match=r"the data may have last\.tax"):
        hosts.caller(old).add.blocking()


def test_a_deploy_can_be_rolled_back_after_the_new_version_has_stored_its_attribute():
    old, new = shop_with(Receipt), shop_with(NewReceipt)
    hosts = Hosts(old, new)
    hosts.caller(new).put.blocking(NewReceipt(50, 7))
    hosts.start(1, old)
    assert hosts.caller(old).add.blocking() == Receipt(51)


def test_the_older_object_in_memory_does_not_drop_what_the_newer_one_has_stored():
    old = shop_with(Receipt).in_memory()
    shop_with(NewReceipt).in_memory(upgrade_from=old).put.blocking(NewReceipt(50, 7))
    with pytest.raises(Refused, match=r"last\.tax"):
        old.add.blocking()


def holding(annotation, value):
    old = Holder({"x": annotation})
    old.assign(x=value)
    return old


PLACES = [
    lambda cls, member: (cls, member),
    lambda cls, member: (dict[cls, int], {member: 1}),
    lambda cls, member: (list[cls | None], [member]),
    lambda cls, member: (record := pydantic.create_model("Order", status=(cls, ...)), record(status=member)),
]


@pytest.mark.parametrize("kind", [Enum, IntEnum, Flag])
@pytest.mark.parametrize("place", PLACES)
def test_a_stored_member_is_not_taken_for_another_one_that_has_got_its_value(kind, place):
    old, new = kind("Status", "NEW PAID"), kind("Status", "NEW CANCELLED PAID")
    one = Holder({"x": place(new, new.PAID)[0]}, older=holding(*place(old, old.PAID)))
    with pytest.raises(TypeMismatch, match=r"=2 means PAID, but .* CANCELLED\. Keep the old type"):
        one.look(lambda self: self.x)


def test_the_value_of_a_removed_member_is_not_used_again_while_the_data_may_have_it():
    first, second, third = (Enum("Status", names) for names in ("NEW PAID", "NEW", "NEW LOST"))
    between = Holder({"x": dict[int, second]}, older=holding(dict[int, first], {1: first.PAID}))
    between.change(lambda self: self.x.update({2: second.NEW}))
    with pytest.raises(TypeMismatch, match="means PAID"):
        Holder({"x": dict[int, third]}, older=between).look(lambda self: self.x[1])


@pytest.mark.parametrize(
    ("old", "new"),
    [({"PAID": 1}, {"PAID": 1, "SENT": 2}), ({"PAID": "p"}, {"DONE": "p"}), ({"PAID": 1}, {"DONE": 1, "PAID": 1})],
)
def test_members_can_be_appended_and_renamed(old, new):
    old, new = Enum("Status", old), Enum("Status", new)
    assert Holder({"x": new}, older=holding(old, old.PAID)).look(lambda self: self.x) is new(old.PAID.value)


def test_a_migration_can_give_members_other_values():
    def migrate(self, data):
        self.x = new[data.take("x", old).name]

    old, new = Enum("Status", "NEW PAID"), Enum("Status", "NEW CANCELLED PAID")
    one = Holder({"x": new}, older=holding(old, old.PAID), schema=2, migrate=migrate)
    one.change(lambda self: None)
    assert one.look(lambda self: self.x) is new.PAID


@pytest.mark.parametrize("takes", [False, True])
def test_a_migration_that_would_misread_members_fails(takes):
    def migrate(self, data):
        if takes:
            self.x = data.take("x", new)

    old, new = Enum("Status", "NEW PAID"), Enum("Status", "NEW CANCELLED PAID")
    with pytest.raises(TypeMismatch, match="means PAID"):
        Holder({"x": new}, older=holding(old, old.PAID), schema=2, migrate=migrate).look(lambda self: self.x)


def struct_with(**options):
    return msgspec.defstruct("Item", [("first_name", str, "")], **options)


@pytest.mark.parametrize(
    ("old", "new", "values"),
    [
        (model_with(str), model_with(int), {"a": "01067"}),
        (model_with(int | str), model_with(int), {"a": "01067"}),
        (model_with(list[int]), model_with(set[int]), {"a": [1, 1]}),
        (make_dataclass("Item", [("a", bytes)]), model_with(bytes), {"a": b"hi"}),
        (struct_with(), struct_with(rename="camel"), {"first_name": "Ada"}),
    ],
)
def test_an_attribute_whose_new_type_would_change_its_values_is_refused(old, new, values):
    with pytest.raises(TypeMismatch, match="would take it for"):
        Holder({"x": new}, older=holding(old, old(**values))).look(lambda self: self.x)


@pytest.mark.parametrize("make", RECORDS.values())
def test_a_record_is_not_taken_for_a_member_of_its_new_union_that_has_its_old_attributes(make):
    old, other, new = (
        type(name, (make([("id", int, 0), *more]),), {})
        for name, more in [("Cancelled", []), ("Confirmed", []), ("Cancelled", [("why", str, "")])]
    )
    with pytest.raises(TypeMismatch, match=r"x is a Cancelled, but .* Confirmed"):
        Holder({"x": new | other}, older=holding(old, old(id=1))).look(lambda self: self.x)


@pytest.mark.parametrize(
    "make",
    [
        lambda names: pydantic.create_model("Item", **dict.fromkeys(names, (int, ...)), __config__={"extra": "forbid"}),
        lambda names: msgspec.defstruct("Item", [(name, int) for name in names], forbid_unknown_fields=True),
    ],
)
def test_a_record_that_forbids_other_attributes_can_lose_one(make):
    old, new = make("ab"), make("a")
    assert Holder({"x": new}, older=holding(old, old(a=1, b=2))).look(lambda self: self.x) == new(a=1)


def test_a_named_tuple_with_another_order_is_refused():
    old, new = (NamedTuple("Size", [(name, int) for name in names]) for names in ("wh", "hw"))
    with pytest.raises(TypeMismatch, match=r"x\.w means position 0"):
        Holder({"x": new}, older=holding(old, old(1, 2))).look(lambda self: self.x)
