"""A class whose attribute is `StoredAs` its old name stores and sends exactly what the old class does."""

import dataclasses
import random
from collections.abc import MutableSet
from datetime import datetime
from typing import Annotated, Literal, NamedTuple
from zoneinfo import ZoneInfo

import attrs
import msgspec
import pydantic
import pytest
from pydantic.alias_generators import to_camel
from typing_extensions import TypedDict

from tests.objects.holder import Holder, echoing
from tests.objects.recorded_models import hashes_of
from tests.support.systems import TAKES_SECONDS
from tfraft import CommandError, SettingError, TypeMismatch
from tfraft.objects.values.codec import ValueCodec
from tfraft.objects.values.keys import KeyCodec
from tfraft.objects.values.markers import NotRenamedFrom, StoredAs
from tfraft.objects.values.shapes import shape_of

pytestmark = TAKES_SECONDS

CREDITS = StoredAs("credits")


def struct(name, types, **options):
    return msgspec.defstruct(name, list(types.items()), frozen=True, **options)


def model(name, types, **options):
    return type(name, (pydantic.BaseModel,), {"__annotations__": types, "__module__": __name__}, frozen=True, **options)


MAKERS = {
    "dataclass": lambda name, types: dataclasses.make_dataclass(name, types.items(), frozen=True),
    "attrs": lambda name, types: attrs.frozen(type(name, (), {"__annotations__": types})),
    "struct": struct,
    "tagged": lambda name, types: struct(name, types, tag=True),
    "array": lambda name, types: struct(name, types, array_like=True, tag=True),
    "model": model,
    "aliased": lambda name, types: model(name, types, alias_generator=to_camel, populate_by_name=True),
    "typed dict": TypedDict,
    "named tuple": lambda name, types: NamedTuple(name, types.items()),
}
ONLY_OF_MSGSPEC = ("attrs", "struct", "tagged", "array")
RECORDS = [name for name in MAKERS if name not in ("typed dict", "named tuple")]


class Version:
    """Draws types, each with a function that draws values. The same seed gives the old and the new version."""

    def __init__(self, seed, *, is_new):
        self.rng = random.Random(seed)
        self.is_new = is_new
        self.classes = 0

    def record(self, depth, makers, in_model, is_key, parts=None):
        maker = self.rng.choice([name for name in makers if not (in_model and name in ONLY_OF_MSGSPEC)])
        in_model = in_model or maker in ("model", "aliased")
        first, second = parts or [self.any(depth - 1, in_model, is_key) for _ in range(2)]
        types = {"credit_sum": first[0], "note": second[0]}
        if self.is_new:
            types = {"balance": Annotated[first[0], StoredAs("credit_sum")], "note": second[0]}
        # Sometimes, the second attribute takes the name that the first has given up.
        if self.is_new and maker != "aliased" and self.classes % 2:
            types = {"balance": types["balance"], "credit_sum": Annotated[second[0], StoredAs("note")]}
        self.classes += 1
        cls = MAKERS[maker](f"Record{self.classes}", types)
        return cls, lambda: cls(**dict(zip(types, (first[1](), second[1]()), strict=True)))

    def atom(self, is_key):
        zoned = datetime(2030, 1, 2, tzinfo=ZoneInfo("Europe/Rome"))
        atoms = [(int, [1, 10**30]), (str, ["balance", 'é"\n']), (float, [0.5, 1e16]), (datetime, [zoned])]
        if not is_key:
            atoms += [(list[int], [(1, 2), [3]]), (dict[str, int], [{"balance": 1, "credit_sum": 2}])]
        annotation, values = self.rng.choice(atoms)
        return annotation, lambda: self.rng.choice(values)

    def any(self, depth, in_model=False, is_key=False):
        choice = self.rng.choice(["record", "record", "union", "optional", "tuple", "list", "dict"])
        if depth <= 0:
            return self.atom(is_key)
        if choice == "record":
            return self.record(depth, [*RECORDS, "named tuple"] if is_key else MAKERS, in_model, is_key)
        if choice == "union":
            parts = None if is_key else [self.atom(is_key), self.atom(is_key)]
            first, second = (self.record(depth, RECORDS, in_model, is_key, parts) for _ in range(2))
            return first[0] | second[0], lambda: self.rng.choice([first, second])[1]()
        inner, draw = self.any(depth - 1, in_model, is_key)
        if choice == "optional":
            return inner | None, lambda: self.rng.choice([draw(), None])
        if choice == "tuple" or is_key:
            return tuple[int, inner], lambda: (1, draw())
        if choice == "list":
            return list[inner], lambda: [draw(), draw()]
        return dict[str, inner], lambda: {"balance": draw(), "credit_sum": draw()}


def versions(seed, *, is_key=False):
    """The type and a value, of the old and of the new version."""
    for is_new in (False, True):
        annotation, draw = Version(seed, is_new=is_new).any(3, is_key=is_key)
        yield annotation, draw()


def outcome(function, *arguments):
    try:
        return function(*arguments)
    except TypeMismatch:
        return TypeMismatch


SEEDS = [461, *range(60)]


@pytest.mark.parametrize("is_input", [False, True])
@pytest.mark.parametrize("seed", SEEDS)
def test_both_versions_give_the_same_json_and_form(seed, is_input):
    old, new = (outcome(ValueCodec("x", cls, is_input=is_input).pack, value) for cls, value in versions(seed))
    assert new == old


@pytest.mark.parametrize("seed", SEEDS)
def test_new_version_reads_what_the_old_one_has_stored(seed):
    (old_type, old_value), (new_type, new_value) = versions(seed)
    packed = ValueCodec("x", old_type).pack(old_value)
    assert ValueCodec("x", new_type).unpack(packed) == new_value


@pytest.mark.parametrize("seed", SEEDS)
def test_both_versions_have_the_same_shape(seed):
    old, new = (shape_of("x", annotation) for annotation, _ in versions(seed))
    assert new == old


@pytest.mark.parametrize("seed", SEEDS)
def test_both_versions_give_a_key_the_same_name(seed):
    old, new = (outcome(KeyCodec("x", annotation).name_of, key) for annotation, key in versions(seed, is_key=True))
    assert new == old


@pytest.mark.parametrize("seed", SEEDS[:20])
def test_both_versions_store_the_same_hashes_for_a_set(seed):
    def stored(annotation, key):
        holder = Holder({"x": MutableSet[annotation]})
        holder.change(lambda self: self.x.add(key))
        return hashes_of(holder)

    old, new = (outcome(stored, *version) for version in versions(seed, is_key=True))
    assert new == old


@pytest.mark.parametrize("seed", SEEDS[:20])
def test_renamed_value_passes_through_a_call(seed):
    old, new = (outcome(echoing(annotation).echo.blocking, value) == value for annotation, value in versions(seed))
    assert new == old


@pytest.mark.parametrize("maker", ["dataclass", "attrs", "struct", "model", "aliased", "typed dict"])
def test_stale_key_with_the_new_name_is_ignored(maker):
    cls = MAKERS[maker]("Account", {"balance": Annotated[int, CREDITS]})
    assert ValueCodec("x", cls).decode(b'{"credits":60,"balance":1}') == cls(balance=60)


@dataclasses.dataclass
class Account:
    balance: Annotated[int, CREDITS] = 0
    children: "list[Account]" = dataclasses.field(default_factory=list)


def test_stale_key_does_not_replace_the_default():
    assert ValueCodec("x", Account).decode(b'{"balance":1}') == Account(0)


def test_record_that_contains_itself_is_renamed_at_each_depth():
    packed = ValueCodec("x", Account).pack(Account(1, [Account(2)]))
    assert packed == b'{"credits":1,"children":[{"credits":2,"children":[]}]}'


def test_redis_client_must_use_the_stored_name():
    with pytest.raises(TypeMismatch, match=r"has no attribute value\.balance"):
        echoing(Account).from_json('{"balance": 1}')


def test_data_by_the_generated_alias_of_the_old_name_are_read():
    cls = MAKERS["aliased"]("Account", {"max_credit": Annotated[int, StoredAs("credit_limit")]})
    assert ValueCodec("x", cls).decode(b'{"creditLimit":500}').max_credit == 500


def test_group_of_a_shared_object_is_found_after_the_rename():
    old = dataclasses.make_dataclass("Account", [("credits", list[int])])
    new = dataclasses.make_dataclass("Account", [("balance", Annotated[list[int], CREDITS])])
    shared = [1]
    older = Holder({"x": dict[str, old]})
    older.assign(x={"a": old(shared), "b": old(shared)})
    with pytest.raises(CommandError, match="was changed in place"):
        Holder({"x": dict[str, new]}, older=older).change(lambda self: self.x["a"].balance.append(2))


def test_model_keeps_which_attributes_were_set():
    class Old(pydantic.BaseModel):
        credits: int = 0
        note: str = ""

    class New(pydantic.BaseModel):
        balance: Annotated[int, CREDITS] = 0
        note: str = ""

    assert ValueCodec("x", New).unpack(ValueCodec("x", Old).pack(Old(credits=1))).model_fields_set == {"balance"}


@pytest.mark.parametrize("maker", ["dataclass", "model"])
def test_json_without_a_form_gets_the_member_with_that_stored_name(maker):
    renamed = MAKERS[maker]("Renamed", {"balance": Annotated[int, CREDITS]})
    other = MAKERS[maker]("Other", {"balance": int})
    outer = MAKERS[maker]("Outer", {"items": list[other | renamed]})
    read = echoing(outer).from_json('{"items": [{"credits": 1}, {"balance": 2}]}')
    assert read.items == [renamed(balance=1), other(balance=2)]


def test_json_without_a_form_gets_the_member_whose_literal_fits():
    card = MAKERS["dataclass"]("Card", {"kind": Literal["card"], "balance": Annotated[int, CREDITS]})
    cash = MAKERS["dataclass"]("Cash", {"kind": Literal["cash"], "credits": int})
    assert echoing(card | cash).from_json('{"kind": "cash", "credits": 1}') == cash("cash", 1)


def test_json_that_fits_a_renamed_member_and_another_is_refused():
    other = MAKERS["dataclass"]("Other", {"credits": int})
    renamed = MAKERS["dataclass"]("Renamed", {"balance": Annotated[int, CREDITS]})
    with pytest.raises(TypeMismatch, match="This may be a `Renamed` or a `Other`"):
        echoing(renamed | other).from_json('{"credits": 1}')


def test_own_key_of_a_struct_stays_in_the_shape():
    cls = struct("Account", {"max_credit": Annotated[int, StoredAs("credit_limit")]}, rename="camel")
    assert shape_of("x", cls)["x.credit_limit"] == ["the key maxCredit"]


@pytest.mark.parametrize("maker", MAKERS)
def test_two_attributes_with_one_stored_name_are_refused(maker):
    cls = MAKERS[maker]("Account", {"balance": Annotated[int, CREDITS], "credits": int})
    with pytest.raises(SettingError, match="two attributes of `Account` would be stored as 'credits'"):
        ValueCodec("x", cls)


@pytest.mark.parametrize("maker", ["dataclass", "model"])
@pytest.mark.parametrize("annotation", [Annotated[int, CREDITS] | None, list[Annotated[int, CREDITS]]])
def test_marker_within_the_type_of_an_attribute_is_refused(maker, annotation):
    with pytest.raises(SettingError, match="StoredAs belongs around the whole type"):
        ValueCodec("x", MAKERS[maker]("Account", {"balance": annotation}))


def test_marker_on_a_parameter_is_refused():
    with pytest.raises(SettingError, match="StoredAs belongs around the whole type"):
        echoing(Annotated[int, CREDITS])


@pytest.mark.parametrize("maker", MAKERS)
def test_not_renamed_from_reaches_the_shape(maker):
    cls = MAKERS[maker]("Account", {"visits": Annotated[int, NotRenamedFrom("credits")]})
    assert "x.visits!credits" in shape_of("x", cls)


@pytest.mark.parametrize("marker", [CREDITS, NotRenamedFrom("credits")])
def test_markers_do_not_change_json_schemas(marker):
    def schemas(annotation):
        types = {"balance": annotation}
        return model("Account", types).model_json_schema(), msgspec.json.schema(struct("Account", types))

    assert schemas(Annotated[int, marker]) == schemas(int)


@pytest.mark.parametrize(("factory", "may_compute"), [(list, False), (random.random, True)])
def test_only_a_factory_of_the_user_may_compute_an_attribute(factory, may_compute):
    classes = [
        dataclasses.make_dataclass("Record", [("x", object, dataclasses.field(default_factory=factory))]),
        attrs.define(type("Record", (), {"__annotations__": {"x": object}, "x": attrs.Factory(factory)})),
        msgspec.defstruct("Record", [("x", object, msgspec.field(default_factory=factory))]),
        pydantic.create_model("Record", x=(object, pydantic.Field(default_factory=factory))),
    ]
    assert [ValueCodec("x", list[cls]).may_compute for cls in classes] == [may_compute] * 4
