"""A line of the dashboard is read as at the prompt."""

import pytest

from tests.cli.prompt.test_ambiguous_lines import CHOICES
from tfraft.clusters.lines.translate import words_of_line
from tfraft.errors import CommandError


@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("ZADD tags 1 #raft", [b"ZADD", b"tags", b"1", b"#raft"]),
        ("ZADD z NX 1 a 2 #b", [b"ZADD", b"z", b"NX", b"1", b"a", b"2", b"#b"]),
        ("XADD s * a 1 b #2", [b"XADD", b"s", b"*", b"a", b"1", b"b", b"#2"]),
        ("hset u name:Ada site:a://b", [b"hset", b"u", b"name", b"Ada", b"site", b"a://b"]),
        ('SET a "\\xff"', [b"SET", b"a", b"\xff"]),
        ('SET a "1\n2"\n', [b"SET", b"a", b"1\n2"]),
    ],
)
def test_line_becomes_the_words_for_the_store(line, words):
    assert words_of_line(line) == words


@pytest.mark.parametrize("line_break", ["\n", "\r", "\u2028"])
def test_several_lines_are_refused(line_break):
    with pytest.raises(CommandError, match="several lines"):
        words_of_line(f"DEL a{line_break}GET b")


@pytest.mark.parametrize("line", ["", " \n", " # DEL a"])
def test_line_without_a_command_is_refused(line):
    with pytest.raises(CommandError, match="empty or a comment"):
        words_of_line(line)


@pytest.mark.parametrize("line", CHOICES)
def test_ambiguous_line_gets_the_choices_of_the_prompt(line):
    with pytest.raises(CommandError) as refusal:
        words_of_line(line)
    assert str(refusal.value).split("\n  ")[1:] == CHOICES[line]


@pytest.mark.parametrize("line", ["ZADD z NX 1 a #b", "XADD s * a 1 #b"])
def test_word_after_a_complete_group_may_be_a_comment(line):
    with pytest.raises(CommandError, match="a comment needs a line of its own"):
        words_of_line(line)
