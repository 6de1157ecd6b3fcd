"""Names that are imported under `TYPE_CHECKING`: ignored where no value is encoded by them, and otherwise refused."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

import pydantic
import pytest

from tests.objects.holder import echoing
from tfraft import Replicated, SettingError, query
from tfraft.objects.values.codec import ValueCodec

if TYPE_CHECKING:
    from decimal import Decimal
    from typing import Self

    from pydantic import ValidationInfo


def test_validator_runs_for_a_stored_model_that_breaks_a_newer_constraint():
    pytest.importorskip("pydantic", "2.14")  # Version 2.12 itself raises NameError for this validator.

    class Derived(pydantic.BaseModel):
        count: int = pydantic.Field(lt=2)
        _double: int = 0

        @pydantic.model_validator(mode="after")
        def derive(self, info: ValidationInfo) -> Self:
            self._double = 2 * self.count
            return self

    assert ValueCodec("x", Derived).decode(b'{"count":2}')._double == 4


class OwnReader(pydantic.BaseModel):
    count: int

    @classmethod
    def model_validate_json(cls, data, **options) -> Self:
        return super().model_validate_json(data, **options)


def test_model_with_its_own_reader_is_decoded():
    assert echoing(OwnReader).echo.blocking(OwnReader(count=2)) == OwnReader(count=2)


@dataclass
class Price:
    amount: Decimal


class WithField(Replicated):
    total: Decimal


class WithRecord(Replicated):
    prices: list[Price]


class WithParameter(Replicated):
    @query
    def covers(self, amount: Decimal) -> bool:
        return True


@pytest.mark.parametrize("cls", [WithField, WithRecord, WithParameter])
def test_type_of_a_value_is_refused_with_the_cause(cls):
    with pytest.raises(SettingError, match=r"name 'Decimal' is not defined: .* not under `if TYPE_CHECKING:`"):
        cls.in_memory()
