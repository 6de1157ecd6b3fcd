"""A custom serializer of pydantic is part of the format: a model that gains or loses one needs a migration."""

from dataclasses import dataclass, make_dataclass
from datetime import UTC, datetime
from decimal import Decimal
from itertools import permutations
from pathlib import PurePosixPath
from typing import Annotated, TypedDict

import pydantic
import pytest
from pydantic import BaseModel, BeforeValidator, ConfigDict, PlainSerializer, WrapSerializer, create_model

from tests.objects.holder import Holder
from tests.objects.test_refused_changes import check_class, following, refusal
from tests.support.systems import TAKES_SECONDS
from tfraft.tools.check_class.class_check import DeployVerdict

pytestmark = TAKES_SECONDS


def to_cents(amount):
    return int(amount * 100)


def to_mills(amount):
    return int(amount * 1000)


def dividing_by(factor):
    return BeforeValidator(lambda given: Decimal(given) / factor if isinstance(given, int) else given)


Cents = Annotated[Decimal, dividing_by(100), PlainSerializer(to_cents)]
Mills = Annotated[Decimal, dividing_by(1000), PlainSerializer(to_mills)]
Wrapped = Annotated[Decimal, dividing_by(10), WrapSerializer(lambda amount, handler: int(amount * 10))]
type Money = Cents
AMOUNT = Decimal(5)


class WithFieldSerializer(BaseModel):
    amount: Annotated[Decimal, dividing_by(20)]

    @pydantic.field_serializer("amount")
    def to_nickels(self, amount):
        return int(amount * 20)


class WithModelSerializer(BaseModel):
    amount: Annotated[Decimal, dividing_by(4)]

    @pydantic.model_serializer
    def to_quarters(self):
        return {"amount": int(self.amount * 4)}


class Marker:
    def __get_pydantic_core_schema__(self, source, handler):
        return handler.generate_schema(Cents)


def model_of(annotation, **config):
    return create_model("Price", __config__=ConfigDict(**config), amount=(annotation, ...))


PRICES = {
    "no serializer": model_of(Decimal),
    "PlainSerializer": model_of(Cents),
    "another PlainSerializer": model_of(Mills),
    "WrapSerializer": model_of(Wrapped),
    "field_serializer": WithFieldSerializer,
    "model_serializer": WithModelSerializer,
}


def storing(annotation, value):
    holder = Holder({"x": dict[str, annotation]})
    holder.assign(x={"a": value})
    return holder


def deployed(annotation, older):
    return Holder({"x": dict[str, annotation]}, older=older)


def value_in(holder):
    return holder.look(lambda self: self.x["a"])


@pytest.mark.parametrize(("old", "new"), list(permutations(PRICES, 2)))
def test_a_change_of_the_serializer_is_refused(old, new):
    assert "the serializer" in refusal(deployed(PRICES[new], storing(PRICES[old], PRICES[old](amount=AMOUNT))))


@pytest.mark.parametrize("name", PRICES)
def test_a_model_with_a_serializer_may_gain_an_attribute_with_another(name):
    old = PRICES[name]
    new = create_model("Price", __base__=old, fee=(Mills, Decimal(0)))
    assert value_in(deployed(new, storing(old, old(amount=AMOUNT)))).amount == AMOUNT


def in_dataclass(annotation):
    record = make_dataclass("Part", [("net", annotation)])
    return record, record(AMOUNT)


PLACES = {
    "list": lambda annotation: (list[annotation], [AMOUNT]),
    "optional": lambda annotation: (annotation | None, AMOUNT),
    "dataclass": in_dataclass,
    "TypedDict": lambda annotation: (TypedDict("Part", {"net": annotation}), {"net": AMOUNT}),
    "RootModel": lambda annotation: (pydantic.RootModel[annotation], pydantic.RootModel[annotation](AMOUNT)),
}


@pytest.mark.parametrize("annotation", [Cents, Money, Annotated[Decimal, Marker()]], ids=["direct", "alias", "marker"])
@pytest.mark.parametrize("place", PLACES)
def test_a_serializer_is_found_anywhere_in_a_model(place, annotation):
    old_type, value = PLACES[place](annotation)
    old = model_of(old_type)
    new = model_of(PLACES[place](Decimal)[0])
    assert "the serializer to_cents" in refusal(deployed(new, storing(old, old(amount=value))))


def test_a_root_model_does_not_lose_its_serializer():
    old = pydantic.RootModel[Cents]
    assert "the serializer to_cents" in refusal(deployed(pydantic.RootModel[Decimal], storing(old, old(AMOUNT))))


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_a_model_does_not_lose_its_json_encoders():
    old = model_of(Annotated[Decimal, dividing_by(100)], json_encoders={Decimal: to_cents})
    assert "the serializer to_cents" in refusal(deployed(model_of(Decimal), storing(old, old(amount=AMOUNT))))


def test_a_model_does_not_lose_the_unit_of_its_times():
    old = model_of(datetime, ser_json_temporal="milliseconds", val_temporal_unit="milliseconds")
    older = storing(old, old(amount=datetime(1970, 1, 2, tzinfo=UTC)))
    assert "ser_json_temporal=milliseconds" in refusal(deployed(model_of(datetime), older))


def test_a_model_does_not_lose_its_own_model_dump_json():
    class InCents(BaseModel):
        amount: Decimal

        def model_dump_json(self, **options):
            return f'{{"amount":{to_cents(self.amount)}}}'

        @classmethod
        def model_validate_json(cls, data, **options):
            return cls(amount=super().model_validate_json(data).amount / 100)

    assert "model_dump_json" in refusal(deployed(model_of(Decimal), storing(InCents, InCents(amount=AMOUNT))))


def test_a_serializer_does_not_count_outside_of_a_model_where_it_never_runs():
    @dataclass
    class Price:
        amount: Cents

    new = make_dataclass("Price", [("amount", Decimal)])
    assert value_in(deployed(new, storing(Price, Price(AMOUNT)))).amount == AMOUNT


def test_the_serializers_of_pydantic_itself_do_not_count():
    old = model_of(str)
    new = model_of(Annotated[str, pydantic.PlainValidator(str)] | None)
    assert value_in(deployed(new, storing(old, old(amount="5")))).amount == "5"


def test_a_type_that_only_pydantic_knows_has_no_format():
    holder = Holder({"x": model_of(tuple[PurePosixPath, pydantic.AnyUrl]) | None})
    assert [place.formats for place in vars(holder.cls)["x"].outline if place.formats] == []


def test_check_class_asks_for_a_migration():
    older = storing(PRICES["PlainSerializer"], PRICES["PlainSerializer"](amount=AMOUNT))
    assert check_class(older, deployed(PRICES["no serializer"], None)).verdict is DeployVerdict.NEEDS_MIGRATION


def test_the_step_that_the_refusal_shows_keeps_the_amount():
    old = PRICES["PlainSerializer"]
    new = PRICES["no serializer"]

    def convert(prices):
        return {key: new(amount=price.amount) for key, price in prices.items()}

    older = storing(old, old(amount=AMOUNT))
    advice = refusal(deployed(new, older))
    migrated = following(advice, {"x": dict[str, new]}, older, convert=convert, OldType=dict[str, old])
    assert value_in(migrated).amount == AMOUNT
