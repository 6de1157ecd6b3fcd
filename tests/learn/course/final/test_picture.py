"""Messages and entries of any design get a label."""

from dataclasses import dataclass
from enum import Enum

import msgspec
import pytest

from tfraft.learn.course.final.picture import MessageLabels, entry_text, message_text
from tfraft.learn.course.final.program import NodeTurn


@dataclass
class Vote:
    granted: bool


class Kind(Enum):
    ASK = 1


@pytest.mark.parametrize(
    ("message", "text"),
    [
        ({"type": "Vote", "granted": True}, "Vote granted=true"),
        ({"Kind": Kind.ASK, "log": {1}}, "ASK log=[1]"),
        (Vote(False), "Vote granted=false"),
        (("vote", 1, None), "vote values=[1,null]"),
        ('{"type": "Vote"}', "Vote"),
        (msgspec.Raw(b'{"Vote": {"term": 2}}'), "Vote term=2"),
        ({(1, 2): b"\xff"}, 'message (1, 2)="\ufffd"'),
        (7, "message value=7"),
    ],
)
def test_message_is_labelled_by_its_type(message, text):
    assert message_text(MessageLabels().labelled("s1", "s2", 1, message)) == text


def test_message_is_routine_if_it_repeats_the_last_one_and_nothing_was_saved_since():
    labels = MessageLabels()
    routine = [labels.labelled("s1", "s2", 1, {"type": "Beat", "round": number}).is_routine for number in (1, 2)]
    labels.on_turn("s1", NodeTurn([("save", None, 1)], "leader", 1))
    assert [*routine, labels.labelled("s1", "s2", 1, {"type": "Beat", "round": 3}).is_routine] == [False, True, False]


@pytest.mark.parametrize(
    ("entry", "text"),
    [
        ((1, ("c1", 2, ("SET", "a", "b"))), "SET a b"),
        ({"term": 1, "command": ["GET", "a"], "client": "c1"}, "GET a"),
        ((1, None), "no-op"),
    ],
)
def test_entry_is_labelled_by_its_command(entry, text):
    assert entry_text(entry) == text
