"""The bug of each lesson is played on to its harm. A story raises if one of its sentences is not true."""

import json
import re

import pytest

from tests.project.docs.lessons import LESSONS
from tests.support.project import ROOT
from tests.support.systems import TAKES_SECONDS
from tfraft.learn.lessons.bug_stories import STORIES, trace_of_story
from tfraft.learn.lessons.stage import UntrueError
from tfraft.learn.puzzles.puzzle import PUZZLES
from tfraft.learn.scenes import bugs_with_scene
from tfraft.testing.simulator.violation import Violation

pytestmark = TAKES_SECONDS


def test_each_lesson_has_a_story():
    guide = "".join(
        (ROOT / "src/tfraft/learn/lessons/tab/guide" / name).read_text("utf-8")
        for name in ("basics.js", "extensions.js")
    )
    assert re.findall(r'bug: "(.*)"', guide) == list(STORIES)
    assert len(STORIES) == len(LESSONS)


def test_each_lesson_links_to_a_puzzle_or_else_to_the_scene_of_a_bug():
    guide = "".join(path.read_text("utf-8") for path in (ROOT / "src/tfraft/learn/lessons/tab/guide").glob("*.js"))
    links = re.findall(r'    (puzzle|scene): "(.*)"', guide)
    assert len(links) == len(LESSONS)
    assert [name for kind, name in links if name not in (PUZZLES if kind == "puzzle" else bugs_with_scene())] == []


def test_story_has_no_captions_of_the_museums_scripts():
    steps = map(json.loads, trace_of_story("a-vote-that-comes-twice-counts-twice").splitlines()[1:])
    assert [step for step in steps if step["action"] == "Tell" and "partitioned" in step["text"]] == []


@pytest.mark.parametrize("name", STORIES)
def test_story_ends_with_its_harm_in_basic_raft(name):
    steps = [json.loads(line) for line in trace_of_story(name).splitlines()[1:]]
    assert steps[-1]["action"] == "Violation"
    assert "pre-candidate" not in {step.get("state", {}).get("role") for step in steps}


@pytest.mark.parametrize("name", STORIES)
def test_story_cannot_happen_without_its_bug(name):
    with pytest.raises((UntrueError, Violation)):
        trace_of_story(name, with_bug=False)


@pytest.mark.parametrize("name", STORIES)
def test_story_stops_at_its_promise_before_it_breaks_it(name):
    actions = [json.loads(line)["action"] for line in trace_of_story(name).splitlines()[1:]]
    assert "Tell" in actions[actions.index("Promise") :]


@pytest.mark.parametrize("name", STORIES)
def test_each_election_begins_when_the_shown_timer_runs_out(name):
    timeouts = {}
    for step in map(json.loads, trace_of_story(name).splitlines()[1:]):
        if step["action"] == "Timeout":
            assert step["t"] == pytest.approx(timeouts[step["node"]], abs=0.02)
        if "timeout_at" in step.get("state", {}):
            timeouts[step["node"]] = step["state"]["timeout_at"]


def test_client_shows_the_confirmed_write_when_that_is_overwritten():
    trace = trace_of_story("any-log-is-good-enough").partition("are overwritten")[0]
    steps = [json.loads(line) for line in trace.splitlines()[1:-1]]
    exchanges = [step["client"] for step in steps if "client" in step]
    assert exchanges[-1] == {"server": "s2", "request": "SET a 2", "answer": "OK"}


def test_log_has_gone_back_when_the_story_of_the_late_snapshot_says_so():
    trace = trace_of_story("a-snapshot-goes-backwards").partition("s3 goes back")[0]
    steps = [json.loads(line) for line in trace.splitlines()[1:-1]]
    ends = [step["state"]["last"] for step in steps if step.get("node") == "s3" and "last" in step.get("state", {})]
    assert ends[-2:] == [8, 5]
