"""Commands that version 0.1.0 does not have, or executes differently."""

import pytest

from tfraft.store import Store, codec
from tfraft.store.compat.extensions import EXTENSIONS, QUESTION, extension_in, is_supported


@pytest.mark.parametrize(
    ("line", "name"),
    [
        ("SET key value NX", ""),
        ("SET key IFEQ", ""),
        ("SET key value ifeq other", "SET"),
        ("COPY a b REPLACE", ""),
        ("COPY a b DB 1", "COPY"),
        ("BITOP OR one two", ""),
        ("BITOP one a b", "BITOP"),
        ("HGET hash field", ""),
        ("HTTL hash FIELDS 1 field", "HTTL"),
        ("OBJECT ENCODING key", ""),
        ("XGROUP CREATE stream group 0", "XGROUP CREATE"),
        ("UNKNOWN key", ""),
    ],
)
def test_a_command_with_new_effects_is_recognized(line, name):
    assert extension_in(codec.encode(line.encode().split())) == name


def test_other_bytes_are_not_recognized_as_an_extension():
    assert extension_in(b"x") == ""


def test_all_commands_that_can_be_extensions_are_listed():
    assert {"COPY", "BITOP", "HTTL"} <= EXTENSIONS
    assert EXTENSIONS.isdisjoint({"SET", "GET", "OBJECT ENCODING"})


def test_a_store_with_extensions_confirms_that_it_supports_them():
    assert is_supported(Store().query(QUESTION))
    assert not is_supported(b"-ERR unknown command\r\n")
