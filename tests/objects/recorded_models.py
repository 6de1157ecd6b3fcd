"""Models with aliases, and a script that records how they are stored and sent:

    python -m tests.objects.recorded_models tests/objects/recorded/RELEASE-pydantic-VERSION.json

Run it with the `src` of that release, and that version of pydantic, on PYTHONPATH. Values that the release refuses are
left out.
"""

import json
import sys
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Annotated, Literal
from zoneinfo import ZoneInfo

import pydantic
from pydantic import AliasChoices, AliasPath, BaseModel, Field
from pydantic.alias_generators import to_camel
from typing_extensions import TypedDict

from tests.objects.holder import Holder
from tfraft import TypeMismatch, query
from tfraft.objects.definition import type_of


class Camel(BaseModel, alias_generator=to_camel, frozen=True):
    credit_limit: int = 0


class Populated(BaseModel, alias_generator=to_camel, populate_by_name=True):
    credit_limit: int = 0
    opened_at: datetime | None = None


class Explicit(BaseModel):
    both: int = Field(0, alias="bothWays")
    needed: int = Field(alias="isNeeded")


class OnlyWritten(BaseModel):
    limit: int = Field(0, serialization_alias="writtenLimit")


class OnlyRead(BaseModel):
    limit: int = Field(0, validation_alias="readLimit")
    choice: int = Field(0, validation_alias=AliasChoices("one", "two"))
    deep: int = Field(0, validation_alias=AliasPath("outer", 1))


class Swapped(BaseModel):
    left: int = Field(0, alias="right")
    right: int = Field(0, alias="left")


class Chained(BaseModel):
    name: str = Field("", alias="title")
    title: str = Field("", alias="heading")


@dataclass
class Inner:
    inner_limit: int = 0


class Typed(TypedDict, total=False):
    typed_limit: int


@pydantic.dataclasses.dataclass
class Checked:
    limit: int = Field(0, alias="checkedLimit")


class Outer(BaseModel, alias_generator=to_camel):
    first_account: Camel = Camel()
    by_owner: dict[str, list[Camel]] = {}
    inner_record: Inner | None = None
    typed_dict: Typed = {}
    checked_record: Checked | None = None


@dataclass
class Plain:
    account: Camel
    others: tuple[Camel, ...] = ()


class Twin(BaseModel, alias_generator=to_camel):
    credit_limit: int = 0


class Card(BaseModel, alias_generator=to_camel):
    pay_kind: Literal["card"] = "card"
    card_limit: int = 0


class Cash(BaseModel, alias_generator=to_camel):
    pay_kind: Literal["cash"] = "cash"
    cash_limit: int = 0


class Payment(BaseModel, alias_generator=to_camel):
    paid_with: Annotated[Card | Cash, Field(discriminator="pay_kind")]


class Open(BaseModel, alias_generator=to_camel, extra="allow"):
    credit_limit: int = 0


class Closed(BaseModel, alias_generator=to_camel, extra="forbid"):
    credit_limit: int = 0


class Constructed(BaseModel, alias_generator=to_camel):
    credit_limit: int = 0

    def __init__(self, **data):
        super().__init__(**data)


class Wrapped(BaseModel, alias_generator=to_camel):
    credit_limit: int = 0

    @pydantic.model_validator(mode="wrap")
    @classmethod
    def passed_on(cls, data, handler):
        return handler(data)


class WrappedField(BaseModel):
    account: Annotated[Camel, pydantic.WrapValidator(lambda data, handler: handler(data))] = Camel()


ACCOUNT = Camel(creditLimit=500)
OUTER = Outer(
    firstAccount=ACCOUNT,
    byOwner={"creditLimit": [ACCOUNT]},
    innerRecord=Inner(3),
    typedDict={"typedLimit": 4},
    checkedRecord=Checked(checkedLimit=5),
)
VALUES = {
    "generator": (Camel, ACCOUNT),
    "by name": (Populated, Populated(credit_limit=5, opened_at=datetime(2030, 1, 2, tzinfo=ZoneInfo("Europe/Rome")))),
    "alias": (Explicit, Explicit(bothWays=1, isNeeded=2)),
    "serialization alias": (OnlyWritten, OnlyWritten(limit=3)),
    "validation alias": (OnlyRead, OnlyRead(readLimit=1, two=2, outer=[0, 3])),
    "swapped": (Swapped, Swapped(left=1, right=2)),
    "chained": (Chained, Chained(title="a", heading="b")),
    "nested": (Outer, OUTER),
    "only models nested": (Outer, Outer(firstAccount=ACCOUNT, byOwner={"ada": [ACCOUNT]})),
    "in a dataclass": (Plain, Plain(ACCOUNT, (ACCOUNT,))),
    "union": (list[Camel | Twin | None], [Twin(creditLimit=1), None, ACCOUNT]),
    "discriminator": (Payment, Payment(paidWith=Cash(cashLimit=7))),
    "extra": (Open, Open(creditLimit=1, other=2)),
    "no extra": (Closed, Closed(creditLimit=1)),
    "own constructor": (Constructed, Constructed(creditLimit=1)),
    "wrap validator": (Wrapped, Wrapped(creditLimit=1)),
    "wrap validator of a field": (WrappedField, WrappedField(account=ACCOUNT)),
    "key": (dict[Camel, int], {ACCOUNT: 1, Camel(creditLimit=7): 2}),
}


def hashes_of(holder):
    keys = holder.database.keys()
    return {key.decode(): {a.decode(): b.decode() for a, b in holder.database.get(key).items()} for key in keys}


def codecs_for(annotation):
    """Those of an argument and of a result."""

    def echo(self, value: annotation) -> annotation: ...

    method = type_of(Holder({}, echo=query(echo)).cls).methods["echo"]
    return {"argument": method.parameters["value"], "result": method.result}


def field_for(annotation):
    return Holder({"x": annotation}) if annotation == dict[Camel, int] else Holder({"x": dict[str, annotation]})


def as_field(value):
    return value if isinstance(value, dict) else {"k": value}


def recording_of(annotation, value):
    recording = {}
    with suppress(TypeMismatch):
        holder = field_for(annotation)
        holder.assign(x=as_field(value))
        recording["hashes"] = hashes_of(holder)
    for use, codec in {} if isinstance(value, dict) else codecs_for(annotation).items():
        with suppress(TypeMismatch):
            recording[use] = codec.pack(value).decode()
    return recording


if __name__ == "__main__":
    lines = [f"{json.dumps(name)}: {json.dumps(recording_of(*case))}" for name, case in VALUES.items()]
    Path(sys.argv[1]).write_text("{\n" + ",\n".join(lines) + "\n}\n", encoding="utf-8")
