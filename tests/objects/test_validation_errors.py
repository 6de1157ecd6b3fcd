"""pydantic's `ValidationError` arrives as it was raised."""

from datetime import date
from decimal import Decimal

import pydantic
import pytest
from pydantic_core import PydanticCustomError

from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site
from tfraft import Replicated, command


class Wish(pydantic.BaseModel, title="A wish"):
    price: Decimal = pydantic.Field(Decimal(1), gt=Decimal("0.5"))
    day: pydantic.FutureDate | None = None
    seats: list[int] = []
    code: str = ""

    @pydantic.field_validator("code")
    @classmethod
    def check(cls, code):
        if code == "custom":
            raise PydanticCustomError("bad_code", "{code} is not one of {count}", {"code": code, "count": 3})
        assert code != "assert", "not that"
        raise ValueError(f"{code} has expired")


class Secret(pydantic.BaseModel, hide_input_in_errors=True):
    pin: int


MISTAKES = {
    "constraints": lambda: Wish(price=Decimal(0), day=date(2001, 1, 1), seats=[1, "a", (2,)]),
    "value": lambda: Wish(code="old"),
    "assertion": lambda: Wish(code="assert"),
    "custom": lambda: Wish(code="custom"),
    "json": lambda: Wish.model_validate_json('{"seats": 1}'),
    "hidden": lambda: Secret(pin="secret"),
    "missing": Secret,
}


class Desk(Replicated):
    @command
    def make(self, mistake: str) -> None:
        MISTAKES[mistake]()


def described(function, *arguments):
    with pytest.raises(pydantic.ValidationError) as caught:
        function(*arguments)
    return caught.value.title, str(caught.value), repr(caught.value.errors()), caught.value.json()


@pytest.mark.parametrize("mistake", MISTAKES)
def test_a_validation_error_keeps_its_title_message_and_errors(mistake):
    assert described(Desk.in_memory().make.blocking, mistake) == described(MISTAKES[mistake])


@pytest.mark.ci
def test_a_validation_error_arrives_from_a_cluster(tmp_path):
    with (
        Site(tmp_path) as site,
        Desk.node("n1", {"n1": site.address("n1")}, data=site.data("n1"), timeout_s=DEADLINE_S) as desk,
    ):
        assert [described(desk.make.blocking, name) for name in MISTAKES] == [*map(described, MISTAKES.values())]
