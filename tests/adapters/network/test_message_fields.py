"""A field of a message must have a type that every network can carry."""

from dataclasses import make_dataclass

import pytest

from tfraft.core.base import Snapshot
from tfraft.core.configuration import Configuration
from tfraft.core.entry import Entries, EntryKind
from tfraft.port_checks import _fields_of


@pytest.mark.parametrize("form", [int, float, bool, str, bytes])
def test_field_of_a_plain_type_is_accepted(form):
    assert list(_fields_of(make_dataclass("AppendEntries", [("hint", form)]))) == [("hint", form)]


@pytest.mark.parametrize(
    ("form", "shown"),
    [
        (int | None, "int | None"),
        (list[int], "list[int]"),
        (tuple[str, ...], "tuple[str, ...]"),
        (dict, "dict"),
        (object, "object"),
        (EntryKind, "EntryKind"),
        (Entries, "Entries"),
        (Snapshot, "Snapshot"),
        (Configuration, "Configuration"),
    ],
)
def test_error_names_the_field_its_type_and_the_allowed_types(form, shown):
    with pytest.raises(TypeError) as raised:
        list(_fields_of(make_dataclass("AppendEntries", [("hint", form)])))
    assert str(raised.value).startswith(
        f"AppendEntries.hint has the type {shown}, but a field of a message must be "
        "int (0 to 2**64 - 1), float, bool, str or bytes."
    )
