"""The texts that describe log entries."""

import pytest

from tfraft.core.entry import Entry, EntryKind
from tfraft.store import codec
from tfraft.store.envelope import encode_plain
from tfraft.support.batch_format import join_commands
from tfraft.trace.entries import LONGEST_TEXT, text_of

SET = codec.encode([b"SET", b"greeting", b"hello world"])
LONG = codec.encode([b"SET", b"a", b"x" * 1000])


@pytest.mark.parametrize(
    ("command", "text"),
    [
        (SET, 'SET greeting "hello world"'),
        (join_commands([SET, SET, SET]), 'SET greeting "hello world" and 2 more'),
        (codec.encode([b"TF.EACH"]), "TF.EACH"),
        (b"+1", "+1"),
        (b"\xff\x00", "2 bytes"),
        (b"", "log time advances"),
    ],
)
def test_a_command_is_shown_as_typed(command: bytes, text: str) -> None:
    assert text_of(Entry(1, EntryKind.COMMAND, encode_plain(1, command))) == text


@pytest.mark.parametrize("command", [LONG, join_commands([LONG, SET])])
def test_a_long_command_is_shortened(command: bytes) -> None:
    text = text_of(Entry(1, EntryKind.COMMAND, encode_plain(1, command)))
    assert (len(text), text[:7], "…" in text) == (LONGEST_TEXT, "SET a x", True)
