"""A line of the dashboard is read as at the prompt."""

import pytest

from tests.cli.prompt.test_ambiguous_lines import CHOICES
from tfraft.clusters.lines.translate import words_of_line
from tfraft.errors import CommandError


@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("ZADD tags 1 #raft", [b"ZADD", b"tags", b"1", b"#raft"]),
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
