"""Classes with the decorator `@record` are values."""

from dataclasses import field, replace

from tfraft.support.record import record


@record
class Place:
    """A record with two fields."""

    line: int
    column: int = 1


@record
class Step(Place):
    """A record that has the fields of another one, too."""

    secret: str = field(default="", repr=False)


@record
class Nothing:
    """A record without fields."""


def test_records_are_equal_if_their_types_and_fields_are() -> None:
    assert Place(1, 2) == Place(1, 2) != Place(2, 1)
    assert Step(1, 2) == Step(1, 2) != replace(Step(1, 2), secret="s")
    assert Nothing() == Nothing()
    assert Place(1, 2) != Step(1, 2)
    assert len({Place(1, 2), Place(1, 2), Step(1, 2), Nothing(), Nothing()}) == 3


def test_the_repr_of_a_record_omits_secret_fields() -> None:
    assert repr(Place(1)) == "Place(line=1, column=1)"
    assert repr(Step(1, 2, "s")) == "Step(line=1, column=2)"
    assert repr(Nothing()) == "Nothing()"
