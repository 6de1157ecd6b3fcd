"""The trace of a scene has the messages and the final state of its printed output, or says what it leaves out."""

import json
import re

import pytest

from tfraft.learn.museum.registry import EXHIBITS
from tfraft.learn.museum.staging import play_own_scene, trace_with_card
from tfraft.learn.scenes import bugs_with_scene, shipped_scenes
from tfraft.testing.lab.harm import HarmKind
from tfraft.testing.scenes.player import Player

KINDS = {
    "PreVote": "PreVote",
    "would": "PreVoteReply",
    "RequestVote": "RequestVote",
    "vote": "RequestVoteReply",
    "no": "RequestVoteReply",
    "AppendEntries": "AppendEntries",
    "success": "AppendEntriesReply",
    "failure": "AppendEntriesReply",
    "still": "AppendEntriesReply",
    "InstallSnapshot": "InstallSnapshot",
    "has": "InstallSnapshotReply",
    "TimeoutNow": "TimeoutNow",
    "ReadIndex": "ReadIndex",
    "read": "ReadIndexReply",
}
"""By the first word of a printed message. Traces have no `Busy` notices."""


def played(name):
    """The printed lines, and the steps of the trace."""
    output = []
    if name in EXHIBITS:
        player, _ = play_own_scene(EXHIBITS[name], output.append, is_traced=True)
        trace = trace_with_card(EXHIBITS[name], player)
    else:
        player = Player(output.append, is_traced=True)
        player.play(shipped_scenes()[name].read_text("utf-8").splitlines())
        trace = player.trace(name)
    return output, [json.loads(line) for line in trace.splitlines()[1:]]


def texts_of(bug, text):
    player = Player(lambda line: None, is_traced=True, bug=EXHIBITS[bug].activated)
    player.play(text.splitlines())
    return [step.text for step in player.steps]


def tier_of(name):
    waits_long = name in EXHIBITS and EXHIBITS[name].shows is HarmKind.NO_RECOVERY
    return pytest.mark.slow if waits_long else pytest.mark.ci


each_scene = pytest.mark.parametrize(
    "name", [pytest.param(name, marks=tier_of(name)) for name in (*shipped_scenes(), *bugs_with_scene())]
)


@each_scene
def test_trace_has_the_printed_messages_or_says_that_it_leaves_out_steps(name):
    output, steps = played(name)
    sent = re.findall(r"(?m)^    (\w+) -> (\w+)  (\w+)", "\n".join(output))
    printed = {(sender, receiver, KINDS[word]) for sender, receiver, word in sent if word != "Busy"}
    messages = [step["message"] for step in steps if "message" in step]
    traced = {(message["from"], message["to"], message["kind"]) for message in messages}
    assert printed <= traced or any("are left out" in step.get("text", "") for step in steps)


@each_scene
def test_trace_ends_in_the_printed_state(name):
    output, steps = played(name)
    rows = re.findall(r"(?m)^    (\w+)  ([\w-]+) +term (\d+)", "\n".join(output))
    printed = {server: (role, int(term)) for server, role, term in rows}
    states = {}
    for step in steps:
        states.setdefault(step.get("node"), {}).update(step.get("state", {}))
    for server, (role, term) in printed.items():
        assert states[server]["role"] == role
        assert role == "down" or states[server]["term"] == term


def test_trace_of_a_bug_begins_with_its_card_and_its_edit():
    _, (card, edit, *_) = played("any-log-is-good-enough")
    assert EXHIBITS["any-log-is-good-enough"].lesson in card["text"]
    assert edit["text"].splitlines() == EXHIBITS["any-log-is-good-enough"].diff()


def test_trace_of_a_bug_ends_by_marking_the_harm():
    _, steps = played("a-second-candidate-gets-a-vote-too")
    assert steps[-1]["action"] == "Violation"
    assert "has two leaders" in steps[-1]["text"]


@pytest.mark.parametrize(
    ("bug", "server"), [("a-vote-that-comes-twice-counts-twice", "s1"), ("a-second-candidate-gets-a-vote-too", "s3")]
)
def test_trace_marks_the_server_that_has_broken_the_rule_and_not_the_rightful_leader(bug, server):
    assert played(bug)[1][-1]["node"] == server


def test_trace_has_the_links_that_are_cut():
    _, steps = played("cloudflare_outage")
    assert [step["network"]["cuts"] for step in steps if "network" in step][-1] == [["s1", "s3"], ["s3", "s1"]]


@pytest.mark.parametrize(
    ("bug", "text", "sentence"),
    [
        (
            "half-of-an-even-number-is-a-quorum",
            "config elections basic\ncluster a b c d\npartition a,b\nelect a",
            "a gets the vote of b, and now counts 2 of 4",
        ),
        (
            "votes-of-an-older-term-are-counted",
            "config elections basic\ncluster a b c\ntimeout a\ndeliver a->b\ntimeout a\ndeliver b->a",
            "a gets the vote of b from the earlier term 1, and now counts 2 of 3",
        ),
        (
            "the-entry-before-is-not-checked",
            "config elections basic\ndisk a term 2 log 2\ndisk b term 2 log 1\ncluster a b c\nelect a",
            "b accepts entry 2 from a: its entry 1 has term 1, and that of a term 2",
        ),
    ],
)
def test_sentence_states_facts_and_not_the_reason_of_a_correct_core(bug, text, sentence):
    assert sentence in texts_of(bug, text)
