"""The trace of a bug: the events that lead to it, and the violation at the end."""

import json
from io import StringIO

import pytest

from tests.support.systems import takes_long
from tfraft.learn.lessons.runs import trace_of_bug
from tfraft.learn.museum.registry import CHAPTERS, EXHIBITS
from tfraft.testing.simulator.trace import Trace

ELECTIONS = next(chapter for chapter in CHAPTERS if chapter.title == "Elections")


def steps_of(name: str) -> list[dict]:
    """The run that the site shows."""
    return [json.loads(line) for line in trace_of_bug(name).splitlines()[1:]]


def steps_of_script(name: str) -> list[dict]:
    file, exhibit = StringIO(), EXHIBITS[name]
    with exhibit.activated():
        exhibit.script.play([], Trace(file, "museum", name))
    return [json.loads(line) for line in file.getvalue().splitlines()[1:]]


@takes_long
@pytest.mark.parametrize("name", ELECTIONS.exhibits)
def test_leader_step_lists_only_votes_that_it_received(name: str) -> None:
    votes = set()
    for step in steps_of(name):
        message = step.get("message")
        if message and step.get("node") == message["to"] and message["fields"].get("vote_granted"):
            votes.add((message["from"], message["to"]))
        if step["action"] == "BecomeLeader":
            leader = step["node"]
            named = step["text"].split("(votes ")[1].split(")")[0].split()
            assert {(voter, leader) for voter in named if voter != leader} <= votes


def test_each_half_of_an_even_cluster_elects_a_leader():
    steps = steps_of("half-of-an-even-number-is-a-quorum")
    assert [step["node"] for step in steps if step["action"] == "BecomeLeader"] == ["s1", "s3"]


@pytest.mark.ci
def test_servers_with_equal_timeouts_all_become_candidates():
    steps = steps_of_script("election-timeouts-are-all-alike")
    candidates = [step["node"] for step in steps if step["action"] == "Timeout"]
    assert sorted(candidates[:3]) == ["s1", "s2", "s3"]


def test_partition_is_in_the_trace_before_the_sentence_about_it():
    steps = steps_of_script("a-snapshot-leaves-a-configuration-in-force")
    found = next(row for row, step in enumerate(steps) if step["action"] == "Tell" and "partitioned" in step["text"])
    assert steps[found - 1]["action"] == "Fault"
    assert steps[found - 1]["network"]["groups"] == [["s1"], ["s2", "s3"]]
    healed = next(step for step in steps if step["action"] == "Heal")
    assert healed["network"]["groups"] == []


def test_link_cut_in_one_direction_is_in_the_trace():
    steps = steps_of_script("a-server-that-was-removed-obeys-a-call-to-stand")
    cuts = [step["network"]["cuts"] for step in steps if "network" in step]
    assert [["s1", "s3"]] in cuts


def test_paused_server_is_in_the_trace():
    steps = steps_of_script("a-lease-is-judged-by-an-old-clock")
    found = [(step["node"], step["action"]) for step in steps if "paused" in step.get("state", {})]
    assert found == [("s1", "Pause"), ("s1", "Resume")]


@pytest.mark.parametrize(
    ("name", "server"),
    [
        ("a-disk-forgets-the-vote", "s2"),
        ("a-leader-that-is-removed-goes-on", "s1"),
        ("a-directory-is-not-synced", None),
    ],
)
def test_last_step_is_the_violated_rule_at_its_server(name, server):
    last = steps_of(name)[-1]
    assert (last["action"], last.get("node")) == ("Violation", server)
    assert last["text"].startswith("What happened: ")
    assert ". This breaks the rule " in last["text"]
    assert "['" not in last["text"], "servers are listed in plain words"


def test_run_of_a_script_begins_with_the_card_and_the_edit():
    exhibit = EXHIBITS["a-leader-that-is-removed-goes-on"]
    card, edit, *_ = steps_of(exhibit.name)
    assert exhibit.lesson in card["text"]
    assert edit["text"].splitlines() == exhibit.diff()
