"""The escaping of values for a terminal."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tfraft.support.terminal.escapes import as_word, escape_bytes, escaped, quoted


@pytest.mark.parametrize(
    ("data", "text"),
    [
        (b"", '""'),
        (b"hello world", '"hello world"'),
        (b'say "hi"', r'"say \"hi\""'),
        (b"back\\slash", r'"back\\slash"'),
        (b"a\nb\tc\rd", r'"a\nb\tc\rd"'),
        (b"\x1b[31mred\x07", r'"\x1b[31mred\x07"'),
        (b"\xff\xfe", r'"\xff\xfe"'),
        ("\x9b31m".encode(), r'"\xc2\x9b31m"'),
        ("\u202eevil".encode(), r'"\xe2\x80\xaeevil"'),
        ("\u2028".encode(), r'"\xe2\x80\xa8"'),
        ("ключ 值 🦊 é".encode(), '"ключ 值 🦊 é"'),
        ("👨\u200d👩".encode(), '"👨\u200d👩"'),
    ],
)
def test_values_are_quoted_and_unprintable_characters_escaped(data: bytes, text: str) -> None:
    assert quoted(data) == text


@given(st.binary(max_size=60))
def test_printed_text_contains_no_control_characters(data: bytes) -> None:
    for text in (quoted(data), escape_bytes(data), as_word(data)):
        assert not any(character < " " or "\x7f" <= character <= "\x9f" for character in text)


@pytest.mark.parametrize(
    ("data", "text"),
    [(b"red", "red"), (b"", '""'), (b"two words", '"two words"'), (b"it's", '"it\'s"'), ("é".encode(), "é")],
)
def test_simple_words_are_printed_without_quotes(data: bytes, text: str) -> None:
    assert as_word(data) == text


def test_a_text_with_a_lone_surrogate_can_be_printed() -> None:
    assert escaped("a\ud800\udcff") == r"a\xed\xa0\x80\xff"
