"""With a bug, the player marks the first effect that the correct core would not have."""

import re

import pytest

from tfraft.learn.museum.registry import EXHIBITS
from tfraft.testing.scenes.comparison import WITHOUT_THE_BUG
from tfraft.testing.scenes.player import Player

BASIC = "config elections basic\ncluster a b c\n"


def around_the_mark(bug, text):
    """The line before the mark, and the lines of the mark."""
    output = []
    Player(output.append, bug=EXHIBITS[bug].activated).play(text.splitlines())
    lines = [line.strip() for line in output]
    marks = [line for line in lines if line.startswith(WITHOUT_THE_BUG)]
    return [lines[lines.index(marks[0]) - 1], *marks] if marks else []


def test_mark_follows_the_first_effect_that_differs():
    text = "config elections basic\ncluster a b c d e\ntimeout a\ndeliver a->b\ndeliver b->a\n"
    assert around_the_mark("a-vote-that-comes-twice-counts-twice", text + "late b->a RequestVoteReply 1") == [
        "a  leader     term 1, voted for a  log | 1:-",
        "without the bug: a does not change here",
    ]


def test_mark_shows_what_the_correct_core_does_instead():
    assert around_the_mark("a-second-candidate-gets-a-vote-too", BASIC + "timeout a\ntimeout b\ndeliver ->c") == [
        "c  follower   term 1, voted for b  log |",
        "without the bug: c does not change here",
        "without the bug: c -> b  no vote, term 1: it has voted for a in term 1",
    ]


def test_mark_shows_an_effect_that_the_bug_leaves_out():
    text = BASIC + "elect a\ncut a\nelect b\nheal\ntimeout a\ndeliver a->b"
    assert around_the_mark("a-leader-of-an-older-term-gets-no-answer", text) == [
        "deliver a->b",
        "without the bug: also b -> a  failure, term 2",
    ]


def test_scene_in_which_the_bug_changes_nothing_has_no_mark():
    assert around_the_mark("a-second-candidate-gets-a-vote-too", BASIC + "elect a") == []


@pytest.mark.parametrize("bug", ["reads-ask-nobody", "a-second-candidate-gets-a-vote-too"])
def test_bug_is_not_active_between_the_lines(bug):
    output = []
    Player(output.append, bug=EXHIBITS[bug].activated).play(EXHIBITS[bug].scene.read_text("utf-8").splitlines())
    assert "No harm" in Player(lambda line: None).play(output).sentence


def test_mark_shows_the_answer_that_the_correct_core_gives_later_in_the_move():
    bug = "an-overwritten-write-is-acknowledged"
    assert around_the_mark(bug, EXHIBITS[bug].scene.read_text("utf-8"))[1].startswith("without the bug: x: NOT_LEADER")


@pytest.mark.slow
def test_mark_is_not_at_a_message_that_is_only_sent_more_often():
    bug = "a-server-is-never-told-that-it-is-repaired"
    _, mark, *_ = around_the_mark(bug, EXHIBITS[bug].scene.read_text("utf-8"))
    assert re.search(r"s3  follower +term \d+  log", mark)
