"""Changes of a class that would misread its data: servers and `check-class` refuse them, and their advice works."""

import re
from collections.abc import MutableSequence
from dataclasses import make_dataclass
from datetime import UTC, datetime
from decimal import Decimal
from typing import Annotated, Any, NamedTuple, TypedDict
from uuid import UUID

import msgspec
import pydantic
import pytest

from tests.objects.holder import Holder
from tests.objects.hosts import Hosts
from tests.objects.record_kinds import LAGOS, ROME, Cancelled, Confirmed, attributes_of, facts
from tfraft import NotRenamedFrom, TypeMismatch
from tfraft.cli.output.class_report import advice_for
from tfraft.objects.definition import type_of
from tfraft.tools.check_class.class_check import DeployVerdict


class Booking(TypedDict):
    start: datetime
    state: Confirmed | Cancelled


class BookingModel(pydantic.BaseModel):
    start: datetime
    state: Confirmed | Cancelled


class Account(msgspec.Struct):
    credit_limit: int = 0


class CamelAccount(msgspec.Struct, rename="camel"):
    credit_limit: int = 0


PlainAccount = make_dataclass("PlainAccount", [("credit_limit", int, 0)])
Note = pydantic.create_model("Note", text=str)
JsonNote = pydantic.create_model("Note", text=pydantic.Json[str])
Times = pydantic.RootModel[list[datetime]]
Billing = make_dataclass("Billing", [("plan", str)])
Customer = make_dataclass("Customer", [("billing", Billing), ("credit", int, 0)])
NewBilling = make_dataclass("Billing", [("plan", str), ("credit", int, 0)])
NewCustomer = make_dataclass("Customer", [("billing", NewBilling)])


class Change(NamedTuple):
    """The `value` of the `old` type becomes one of the `new` type. `problem` is part of the refusal."""

    old: Any
    value: Any
    new: Any
    convert: Any
    problem: str


CHANGES = {
    "TypedDict to model": Change(
        Booking,
        {"start": ROME, "state": Cancelled("ada")},
        BookingModel,
        lambda booking: BookingModel(**booking),
        "x has TypedDict, but the other version of the class would take it for record BookingModel",
    ),
    "dataclass to renamed struct": Change(
        PlainAccount,
        PlainAccount(500),
        CamelAccount,
        lambda account: CamelAccount(account.credit_limit),
        "credit_limit under the key creditLimit",
    ),
    "struct to renamed struct": Change(
        Account, Account(500), CamelAccount, lambda account: CamelAccount(account.credit_limit), "the key creditLimit"
    ),
    "move into a nested record": Change(
        Customer,
        Customer(Billing("free"), 500),
        NewCustomer,
        lambda customer: NewCustomer(NewBilling(customer.billing.plan, customer.credit)),
        "have x.credit, but its class has x.billing.credit instead",
    ),
    "list to RootModel": Change(list[datetime], [ROME, LAGOS], Times, Times, "list (in a RootModel"),
    "text to JSON as text": Change(
        Note, Note(text='"a"'), JsonNote, lambda note: JsonNote(text=note.text), "text by the serializer Json"
    ),
    "float to Decimal": Change(float, 1.5, Decimal, Decimal, "x has float"),
    "UUID to str": Change(UUID, UUID(int=1), str, str, "x has UUID"),
    "TypedDict with a time loses a key": Change(
        TypedDict("Visit", {"note": str, "start": datetime}),
        {"note": "", "start": ROME},
        TypedDict("Visit", {"start": datetime}),
        lambda visit: {"start": visit["start"]},
        "x has TypedDict (.note, .start), but the other version of the class would take it for TypedDict (.start)",
    ),
}
each_change = pytest.mark.parametrize("change", CHANGES.values(), ids=CHANGES)


def holding(change):
    holder = Holder({"x": dict[str, change.old]})
    holder.assign(x={"a": change.value})
    return holder


def refusal(holder):
    with pytest.raises(TypeMismatch) as raised:
        holder.look(lambda self: self.x.copy())
    return str(raised.value)


def check_class(older, new):
    hosts = Hosts(older.cls)
    hosts.database = older.database
    return hosts.check_class(new.cls)


def code_in(advice, **names):
    """Run the definition of a step that a message shows. Returns the step by its name."""
    (source,) = re.findall(r"`(def migrate_to_.*?)`", advice)
    defined = {}
    exec(source, names, defined)  # noqa: S102
    return defined


def following(advice, fields, older, **names):
    """An object with these fields, whose class has the schema and the step that the message asks for."""
    (schema,) = re.findall(r"raise the schema to (\d+)", advice)
    return Holder(fields, older=older, schema=int(schema), **code_in(advice, **names))


def deep_facts(value):
    is_record = isinstance(value, pydantic.BaseModel)
    return type(value), facts(attributes_of(value) if is_record else value)


@each_change
def test_a_server_refuses_the_change(change):
    assert change.problem in refusal(Holder({"x": dict[str, change.new]}, older=holding(change)))


@each_change
def test_check_class_asks_for_the_step(change):
    check = check_class(holding(change), Holder({"x": dict[str, change.new]}))
    assert check.verdict is DeployVerdict.NEEDS_MIGRATION
    assert 'def migrate_to_2(self, old): self.x = convert(old.take("x", OldType))' in check.fields[0].detail


@each_change
def test_the_step_that_the_refusal_shows_keeps_the_values(change):
    def convert(values):
        return {key: change.convert(value) for key, value in values.items()}

    fields = {"x": dict[str, change.new]}
    advice = refusal(Holder(fields, older=holding(change)))
    migrated = following(advice, fields, holding(change), convert=convert, OldType=dict[str, change.old])
    assert deep_facts(migrated.look(lambda self: self.x["a"])) == deep_facts(change.convert(change.value))


def test_a_migration_that_forgets_the_field_shows_the_statement_for_its_step():
    older = holding(CHANGES["UUID to str"])
    forgetful = Holder({"x": dict[str, str]}, older=older, schema=2, migrate_to_2=lambda self, old: None)
    assert 'add `self.x = convert(old.take("x", OldType))` to migrate_to_2()' in refusal(forgetful)


def test_a_list_that_gets_stored_entry_by_entry_shows_its_step():
    older = Holder({"x": list[int]})
    older.assign(x=[1, 2])
    fields = {"x": MutableSequence[int]}
    advice = refusal(Holder(fields, older=older)).replace("to N", "to 2").replace("to_N", "to_2")
    assert following(advice, fields, older, convert=list, OldType=list[int]).look(lambda self: list(self.x)) == [1, 2]


# --- A removal and an addition in different records ---

WITHOUT_CREDIT = make_dataclass("Customer", [("billing", Billing)])
MOVED = {"x": dict[str, WITHOUT_CREDIT], "plans": dict[str, NewBilling]}


def with_credit():
    holder = Holder({"x": dict[str, Customer], "plans": dict[str, Billing]})
    holder.assign(x={"a": Customer(Billing("free"), 500)}, plans={"a": Billing("gold")})
    return holder


def test_the_marker_that_the_refusal_shows_declares_an_attribute_as_new():
    (marker,) = re.findall(r"`credit: (.*?)`", refusal(Holder(MOVED, older=with_credit())))
    annotation = eval(marker, {"Annotated": Annotated, "NotRenamedFrom": NotRenamedFrom})  # noqa: S307
    marked = make_dataclass("Billing", [("plan", str), ("credit", annotation, 0)])
    new = Holder(MOVED | {"plans": dict[str, marked]}, older=with_credit())
    assert new.look(lambda self: self.plans["a"]) == marked("gold", 0)


def test_stored_as_is_not_offered_for_an_attribute_of_another_record():
    assert "StoredAs" not in refusal(Holder(MOVED, older=with_credit()))


def test_the_step_for_a_move_takes_and_assigns_both_fields():
    advice = refusal(Holder(MOVED, older=with_credit()))
    assert 'self.plans, self.x = convert(old.take("plans", OldType), old.take("x", OldType))' in advice


def test_the_step_for_a_field_that_moves_into_records_keeps_its_value():
    older = Holder({"credit": int, "x": dict[str, Billing]})
    older.assign(credit=500, x={"a": Billing("gold")})
    fields = {"x": dict[str, NewBilling]}
    advice = refusal(Holder(fields, older=older)).replace("OldType", "int", 1)

    def convert(credit, plans):
        return {key: NewBilling(billing.plan, credit) for key, billing in plans.items()}

    migrated = following(advice, fields, older, convert=convert, OldType=dict[str, Billing])
    assert migrated.look(lambda self: self.x["a"]) == NewBilling("gold", 500)


def test_a_step_may_move_values_into_a_field_that_it_does_not_take():
    def migrate(self, old):
        for key, customer in old.take("x", dict[str, Customer]).items():
            self.x[key] = WITHOUT_CREDIT(customer.billing)
            self.plans[key].credit = customer.credit

    migrated = Holder(MOVED, older=with_credit(), schema=2, migrate_to_2=migrate)
    assert migrated.look(lambda self: self.plans["a"]) == NewBilling("gold", 500)


# --- Steps with plain dicts ---


def taken_as_dicts(older):
    def migrate(self, old):
        for key, booking in old.take("x", dict[str, dict[str, Any]]).items():
            self.x[key] = booking["v"]

    return Holder({"x": dict[str, Any]}, older=older, schema=2, migrate_to_2=migrate)


def with_attribute(annotation, value):
    record = make_dataclass("Item", [("v", annotation)])
    holder = Holder({"x": dict[str, record]})
    holder.assign(x={"a": record(value)})
    return holder


each_loss = pytest.mark.parametrize("attribute", [(datetime, ROME), (Confirmed | Cancelled, Cancelled("ada"))])


@each_loss
def test_a_plain_dict_is_refused_if_it_would_lose_a_zone_or_a_class(attribute):
    assert "plain JSON would lose a time zone, or the class" in refusal(taken_as_dicts(with_attribute(*attribute)))


@each_loss
def test_check_class_fails_a_plain_dict_that_would_lose_a_zone_or_a_class(attribute):
    check = check_class(with_attribute(*attribute), taken_as_dicts(None))
    assert check.verdict is DeployVerdict.FAILS
    assert "plain JSON would lose" in check.problem


def test_a_plain_dict_may_have_a_time_in_utc():
    migrated = taken_as_dicts(with_attribute(datetime, datetime(2027, 2, 1, tzinfo=UTC)))
    assert migrated.look(lambda self: self.x["a"]) == "2027-02-01T00:00:00Z"


# --- Each schema has a step ---


def in_euros():
    holder = Holder({"x": dict[str, int]})
    holder.assign(x={"a": 5})
    return holder


def test_a_backup_does_not_skip_a_deleted_step():
    assert "has no migrate_to_2()" in refusal(Holder({"x": dict[str, int]}, older=in_euros(), schema=2))


def test_check_class_fails_a_deleted_step():
    check = check_class(in_euros(), Holder({"x": dict[str, int]}, schema=2))
    assert check.verdict is DeployVerdict.FAILS
    assert "has no migrate_to_2()" in check.problem


def test_the_empty_step_that_the_refusal_shows_keeps_the_values():
    step = code_in(refusal(Holder({"x": dict[str, int]}, older=in_euros(), schema=2)))
    assert Holder({"x": dict[str, int]}, older=in_euros(), schema=2, **step).look(lambda self: self.x["a"]) == 5


def test_the_schema_that_check_class_advises_for_a_removal_comes_with_its_step():
    fields = {"x": dict[str, WITHOUT_CREDIT], "plans": dict[str, Billing]}
    new = Holder(fields)
    advice = " ".join(advice_for(type_of(new.cls), check_class(with_credit(), new), allowed=["x.credit"]))
    raised = Holder(fields, older=with_credit(), schema=2, **code_in(advice))
    assert raised.look(lambda self: self.x["a"]) == WITHOUT_CREDIT(Billing("free"))


def test_refusal_of_swapped_tags_names_them():
    def union(first_tag, second_tag):
        first = msgspec.defstruct("First", [], tag=first_tag)
        return first, first | msgspec.defstruct("Second", [], tag=second_tag)

    first, old = union("a", "b")
    older = holding(Change(old, first(), None, None, ""))
    _, new = union("b", "a")
    assert "with the tag type='a'" in refusal(Holder({"x": dict[str, new]}, older=older))
