"""A field of a message must have a type that every network can carry."""

from dataclasses import make_dataclass

import pytest

from tfraft.adapters.network.wire import messages as wire
from tfraft.core.base import Snapshot
from tfraft.core.configuration import Configuration
from tfraft.core.entry import Entries, EntryKind
from tfraft.core.message_fields import _fields_of, check_values
from tfraft.core.messages import AppendEntries, RequestVoteReply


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


def test_fitting_values_are_accepted():
    assert check_values(AppendEntries(2**64 - 1, "a", 0, 0, sent_at=3)) is None


@pytest.mark.parametrize(
    ("message", "error"),
    [
        (RequestVoteReply(1, None, True), "RequestVoteReply.server_id is None, but must be str"),
        (RequestVoteReply(None, "a", True), "RequestVoteReply.term is None, but must be int"),
        (RequestVoteReply(-1, "a", True), "RequestVoteReply.term is -1, but must be from 0 to 2**64 - 1"),
    ],
)
def test_encoding_a_wrong_value_names_its_field(message, error):
    with pytest.raises((TypeError, ValueError)) as raised:
        wire.encode(message)
    assert str(raised.value) == error
