"""The syntax of a line at the prompt."""

import json
import re
import shlex
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tfraft.cli.prompt.tokens import split, split_with_notes, word_at_end
from tfraft.errors import CommandError
from tfraft.terminal.escapes import as_word, quoted

CASES = json.loads(Path(__file__).with_name("lines.json").read_text("utf-8"))
"""The dashboard has to pass them, too: see `tests/dashboard/page/words.test.js`."""
TEXTS = st.text(max_size=8) | st.text("ab '\"\\[]{}#:,\n", max_size=8)


def containers_of(values):
    return st.lists(values, max_size=3) | st.dictionaries(TEXTS, values, max_size=3)


DOCUMENTS = containers_of(st.recursive(st.none() | st.integers() | TEXTS, containers_of, max_leaves=4))


@pytest.mark.parametrize("case", CASES, ids=lambda case: case["line"])
def test_a_line_is_read_as_the_table_says(case):
    result = {"line": case["line"]}
    try:
        words, notes = split_with_notes(case["line"])
    except CommandError as error:
        result["error"] = str(error)
    else:
        result["words"] = [word.decode() for word in words]
        if notes:
            result["note"] = re.split("[.,]", notes[0])[0]
    assert result == case


def test_a_word_can_have_bytes_that_are_not_utf_8():
    assert split('"\\x00\\xff" \udcff\udc80 ["\udcff"]') == [b"\x00\xff", b"\xff\x80", b'["\xff"]']


@given(DOCUMENTS, st.booleans())
def test_compact_json_arrives_unchanged(document, ensure_ascii):
    text = json.dumps(document, separators=(",", ":"), ensure_ascii=ensure_ascii)
    assert split_with_notes(f"SET j {text} NX") == ([b"SET", b"j", text.encode(), b"NX"], [])


@given(TEXTS)
def test_json_with_blanks_arrives_unchanged_if_it_is_quoted_as_advised(value):
    text = json.dumps({"a": value}, ensure_ascii=False)
    with pytest.raises(CommandError) as error:
        split(text)
    _, _, advised = str(error.value).partition(": ")
    assert split(advised) == [text.encode()]


@given(st.lists(TEXTS, max_size=4))
def test_words_that_are_quoted_for_a_shell_arrive_unchanged(words):
    assert split_with_notes(shlex.join(words)) == ([word.encode() for word in words], [])


@pytest.mark.slow
@pytest.mark.parametrize(("first", "second"), [('["a",', "]"), ("[ ", "x,]"), ("a'a", '["a"]'), ("[", " ")])
def test_splitting_is_not_quadratic(first, second):
    """Otherwise it would take hours."""
    line = first * 100_000 + second * 100_000
    assert split(line) == line.encode().split()


@given(st.lists(st.binary(max_size=20), max_size=5))
def test_a_printed_value_can_be_typed_again(values: list[bytes]) -> None:
    assert split(" ".join(map(quoted, values))) == values
    assert split(" ".join(map(as_word, values))) == values


@given(st.text(max_size=40))
def test_any_line_is_split_or_refused(line: str) -> None:
    try:
        words = split(line)
    except CommandError:
        return
    assert split(" ".join(map(as_word, words))) == words


@pytest.mark.ci
def test_a_long_value_with_many_escapes_is_split_quickly() -> None:
    assert split('"' + r"\x00" * 1_000_000 + '"') == [bytes(1_000_000)]


@pytest.mark.parametrize(
    ("line", "word"),
    [
        ("", ""),
        ("GE", "GE"),
        ("GET ", ""),
        ("GET gr", "gr"),
        ('GET "two w', '"two w'),
        ('HSET u name:"A b', 'name:"A b'),
    ],
)
def test_the_last_word_of_a_line_is_the_one_to_complete(line: str, word: str) -> None:
    assert word_at_end(line) == word
