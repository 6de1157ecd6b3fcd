"""The data and the callers of release 0.15, whose outlines have no formats, and which has allowed conversions."""

import hashlib
import json
from dataclasses import make_dataclass
from datetime import datetime
from decimal import Decimal
from typing import Any, NamedTuple
from uuid import UUID

import msgspec
import pytest

from tests.objects.holder import Holder
from tests.objects.record_kinds import ROME, Confirmed
from tests.objects.test_refused_changes import CHANGES, Times, deep_facts, each_change, holding, refusal
from tests.support.systems import TAKES_SECONDS
from tfraft import Replicated, command
from tfraft.objects.definition import type_of
from tfraft.objects.fields.stored_shapes import SHAPES
from tfraft.store import registry

pytestmark = TAKES_SECONDS

KEY = b"tf-raft:object:Holder"
ONLY_A_SERIALIZER = "text to JSON as text"
"""0.15 has described both classes alike. So the changelog says to upgrade with unchanged classes."""


def places_of(annotation):
    outline = type_of(Holder({"x": annotation}).cls).fields["x"].outline
    return [[place.decoding, place.kinds] for place in outline]


def as_of_0_15(holder, *written):
    """Describe the field `x` as release 0.15 does, if its data were `written` with these types."""
    served = type_of(holder.cls).fields["x"].annotation
    shapes = json.loads(holder.database.get(KEY)[SHAPES])
    shapes["outlines"] = {"x": [places_of(annotation) for annotation in written or [served]]}
    data = json.dumps({"x": places_of(served)}, sort_keys=True, separators=(",", ":"))
    shapes["outline_digest"] = hashlib.blake2b(data.encode(), digest_size=6).hexdigest()
    registry.run(holder.database, [b"HSET", KEY, SHAPES, json.dumps(shapes).encode()])
    return holder


def storing(annotation, value):
    holder = Holder({"x": dict[str, annotation]})
    holder.assign(x={"a": value})
    return holder


def value_in(holder):
    return holder.look(lambda self: self.x["a"])


@each_change
def test_an_unchanged_class_reads_its_values(change):
    value = change.convert(change.value)
    upgraded = Holder({"x": dict[str, change.new]}, older=as_of_0_15(storing(change.new, value)))
    assert deep_facts(value_in(upgraded)) == deep_facts(value)


@pytest.mark.parametrize("name", [name for name in CHANGES if name != ONLY_A_SERIALIZER])
def test_a_changed_class_is_refused(name):
    change = CHANGES[name]
    assert "migrate_to_2" in refusal(Holder({"x": dict[str, change.new]}, older=as_of_0_15(holding(change))))


def test_a_named_tuple_does_not_become_a_struct():
    class Visit(NamedTuple):
        start: datetime

    older = as_of_0_15(storing(Visit, Visit(ROME)))
    new = msgspec.defstruct("Visit", [("start", datetime)], array_like=True)
    assert "x has a named tuple" in refusal(Holder({"x": dict[str, new]}, older=older))


def test_a_union_of_structs_does_not_become_one_dataclass():
    confirmed, cancelled = (msgspec.defstruct(name, [("by", str)], tag=True) for name in ("Confirmed", "Cancelled"))
    older = as_of_0_15(storing(confirmed | cancelled, cancelled("ada")))
    assert "x has a union of structs" in refusal(Holder({"x": dict[str, Confirmed]}, older=older))


def test_a_root_model_does_not_become_its_root():
    change = CHANGES["list to RootModel"]
    older = as_of_0_15(storing(Times, Times(change.value)))
    assert "x has a RootModel" in refusal(Holder({"x": dict[str, change.old]}, older=older))


def test_a_step_may_take_a_root_model_as_plain_json():
    def migrate(self, old):
        self.x = old.take("x", dict[str, list[Any]])

    older = as_of_0_15(storing(Times, Times([])))
    assert value_in(Holder({"x": dict[str, list[int]]}, older=older, schema=2, migrate_to_2=migrate)) == []


@pytest.mark.parametrize("written", [[dict[str, UUID]], [dict[str, UUID], dict[str, str]]])
def test_an_accepted_conversion_stays_accepted(written):
    upgraded = Holder({"x": dict[str, str]}, older=as_of_0_15(storing(str, "text"), *written))
    upgraded.change(lambda self: self.x.update(b="new"))
    assert value_in(Holder({"x": dict[str, str | None]}, older=upgraded)) == "text"


def test_a_step_takes_a_backup_with_the_type_that_was_written_last():
    def migrate(self, old):
        self.x = {key: len(text) for key, text in old.take("x", dict[str, str]).items()}

    backup = as_of_0_15(storing(str, "text"), dict[str, UUID], dict[str, str])
    assert value_in(Holder({"x": dict[str, int]}, older=backup, schema=2, migrate_to_2=migrate)) == 4


def test_the_upgrade_remembers_the_type_of_a_removed_attribute():
    first = make_dataclass("Item", [("price", float), ("code", str)])
    second = make_dataclass("Item", [("price", Decimal)])
    third = make_dataclass("Item", [("price", Decimal), ("code", Decimal, Decimal(0))])
    older = as_of_0_15(storing(second, second(Decimal(1))), dict[str, first], dict[str, second])
    upgraded = Holder({"x": dict[str, second]}, older=older)
    upgraded.change(lambda self: self.x.update(b=second(Decimal(2))))
    assert "x.code has str" in refusal(Holder({"x": dict[str, third]}, older=upgraded))


def test_a_method_without_formats_keeps_its_digest():
    class Till(Replicated):
        @command
        def pay(self, amount: int): ...

    expected = hashlib.blake2b(b'{"amount":[["strict",{"int":{}}]]}', digest_size=6).hexdigest()
    assert type_of(Till).methods["pay"].outline_digest == expected
