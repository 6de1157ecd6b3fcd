"""The syntax of a line at the prompt."""

import json
import shlex
import tracemalloc
from contextlib import suppress
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tfraft.clusters.lines.tokens import AmbiguousLine, join, split, word_at_end
from tfraft.errors import CommandError
from tfraft.support.terminal.escapes import quoted

CASES = json.loads(Path(__file__).with_name("lines.json").read_text("utf-8"))
TEXTS = st.text(max_size=8) | st.text("ab '\"\\[]{}#:,\n", max_size=8)


def containers_of(values):
    return st.lists(values, max_size=3) | st.dictionaries(TEXTS, values, max_size=3)


DOCUMENTS = containers_of(st.recursive(st.none() | st.integers() | TEXTS, containers_of, max_leaves=4))


@pytest.mark.parametrize("case", CASES, ids=lambda case: case["line"])
def test_a_line_is_read_as_the_table_says(case):
    result = {"line": case["line"]}
    try:
        result["words"] = [word.decode() for word in split(case["line"])]
    except CommandError as error:
        result["error"] = str(error)
    assert result == case


def test_a_word_can_have_bytes_that_are_not_utf_8():
    assert split('"\\x00\\xff" \udcff\udc80 ["\udcff"]') == [b"\x00\xff", b"\xff\x80", b'["\xff"]']


@given(DOCUMENTS, st.booleans())
def test_compact_json_arrives_unchanged(document, ensure_ascii):
    text = json.dumps(document, separators=(",", ":"), ensure_ascii=ensure_ascii)
    assert split(f"SET j {text} NX") == [b"SET", b"j", text.encode(), b"NX"]


@given(TEXTS)
def test_json_with_blanks_arrives_unchanged_if_it_is_quoted_as_advised(value):
    text = json.dumps({"a": value}, ensure_ascii=False)
    with pytest.raises(CommandError) as error:
        split(text)
    _, _, advised = str(error.value).partition(": ")
    assert split(advised) == [text.encode()]


@given(st.lists(TEXTS, max_size=4))
def test_words_that_are_quoted_for_a_shell_arrive_unchanged(words):
    assert split(shlex.join(words)) == [word.encode() for word in words]


@pytest.mark.slow
@pytest.mark.parametrize(("first", "second"), [('["a",', "]"), ("[ ", "x,]"), ("a'a", '["a"]'), ("[", " ")])
def test_splitting_is_not_quadratic(first, second):
    """Otherwise it would take hours."""
    line = first * 100_000 + second * 100_000
    assert split(line) == line.encode().split()


@given(st.lists(st.binary(max_size=20), max_size=5))
def test_a_printed_value_can_be_typed_again(values: list[bytes]) -> None:
    assert split(" ".join(map(quoted, values))) == values
    assert split(join(values)) == values


@given(st.lists(TEXTS.map(str.encode), max_size=4))
def test_joined_words_are_never_ambiguous(words):
    assert split(join(words)) == words


@pytest.mark.ci
@pytest.mark.parametrize(
    "line",
    [
        "a " * 200_000,
        '""' * 200_000,
        "'a'\"b\"" * 60_000,
        "a'" * 200_000 + "a",
        '"' + r"\n\d" * 100_000 + '"',
        "[1," * 130_000 + "]",
    ],
    ids=["words", "quotes", "kinds of quotes", "apostrophes", "escapes", "brackets"],
)
def test_splitting_takes_memory_for_the_words_but_not_for_their_parts(line):
    tracemalloc.start()
    try:
        with suppress(AmbiguousLine):
            split(line)
        _, peak_bytes = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak_bytes < 15 * len(line)


@pytest.mark.ci
def test_a_line_can_have_as_many_words_as_a_request_of_a_redis_client():
    assert len(split("a " * 2**20)) == 2**20
    with pytest.raises(CommandError, match="at most 1,048,576 words"):
        split("a " * 2**20 + "'a'")


@given(st.text(max_size=40))
def test_any_line_is_split_or_refused(line: str) -> None:
    try:
        words = split(line)
    except CommandError:
        return
    assert split(join(words)) == words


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
