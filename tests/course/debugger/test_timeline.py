"""The debugger can go back to any event, and continue from there."""

import random

import pytest

from tests.course.final.nodes import ANSWER, FIGURE_8, MISTAKES, SAFETY_MISTAKES, WITH_CLASSES, edited
from tfraft.course.debugger.changes import ValueRow, rows_of
from tfraft.course.debugger.requests import OwnMove
from tfraft.course.debugger.targets import DebugTarget, name_of
from tfraft.course.debugger.timeline import RunTimeline
from tfraft.course.debugger.views import TimelineView
from tfraft.course.final.advice import mistake_of
from tfraft.course.final.failures import NodeRun
from tfraft.course.final.program import FileProgram
from tfraft.course.final.symptoms import (
    FOLLOWER_COMMITS,
    FOLLOWER_DOES_NOT_SAVE,
    LEADER_DOES_NOT_SAVE,
    OLD_TERM_COMMIT,
    TWO_LEADERS,
)
from tfraft.course.syllabus import NODE, NODE_WITH_SNAPSHOTS
from tfraft.errors import SettingError

ACTIONS = ("deliver", "drop", "duplicate", "fire", "crash", "restart", "isolate", "heal", "request", "repeat", "wait")
ENUM_TIMERS = "import enum\nSTATE = {}\nTimer = enum.Enum('Timer', 'BEAT')\n" + ANSWER.replace(
    '"heartbeat"', "Timer.BEAT"
)
NODES = {"solution": NODE.answer, "classes": WITH_CLASSES, "enum": ENUM_TIMERS}


class Unwatched(FileProgram):
    """Without the time limit, which needs a process of its own."""

    last_event = None

    def recover(self):
        pass


@pytest.fixture
def timeline_of(tmp_path):
    def recorded(code, name):
        (path := tmp_path / "node.py").write_text(code)
        scene, seed = DebugTarget("").scene_named(name)
        return RunTimeline(Unwatched(path), NodeRun(scene, scene.plays[0], seed))

    return recorded


def outcome(timeline, number):
    details = TimelineView(timeline).details(number)
    return details["title"], details["servers"], [action["text"] for action in details["actions"]]


@pytest.mark.parametrize("node", [*NODES, "a follower saves after its reply"])
def test_delivery_by_hand_has_the_effect_of_the_recorded_one(timeline_of, node):
    timeline = timeline_of((NODES | MISTAKES)[node], "the leader crashes during a write")
    pairs = enumerate(zip(timeline.events, timeline.events[1:], strict=False), 1)
    same_tick = [(at, new) for at, (old, new) in pairs if new.call and new.what.received and new.now_ms == old.now_ms]
    for number, event in same_tick[:: -len(same_tick) // 5]:
        expected = outcome(timeline, number + 1)
        timeline.move(OwnMove(number, "deliver", number=event.what.received[4]))
        assert outcome(timeline, number + 1) == expected
        timeline.discard_moves()


def random_move(timeline, rng):
    number = len(timeline.events) - rng.choice((0, 0, 0, 0, rng.randrange(min(len(timeline.events), 30))))
    action, flying = rng.choice(ACTIONS + ("wait", "deliver") * 2), timeline.event(number).in_flight
    subject = rng.choice(flying)[4] if flying and action in ACTIONS[:3] else 0
    return OwnMove(number, action, rng.choice(("s1", "s2", "s3")), subject, rng.choice(("GET", "SET", "APPEND")))


@pytest.mark.parametrize("node", NODES)
@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(1, 5))])
def test_move_has_the_same_effect_after_going_back_and_never_fails_a_correct_node(timeline_of, node, seed):
    timeline, rng = timeline_of(NODES[node], "the leader crashes"), random.Random(seed)
    for _ in range(60 if seed else 15):
        try:
            timeline.move(move := random_move(timeline, rng))
        except SettingError:
            continue
        expected = outcome(timeline, len(timeline.events))
        timeline.move(move)
        assert (outcome(timeline, len(timeline.events)), timeline.failure) == (expected, None)


def test_guarantees_are_checked_after_leaving_the_recorded_run(timeline_of):
    timeline = timeline_of(MISTAKES["two votes in a term"], "a leader is elected")
    timeline.move(OwnMove(4, "fire", "s1"))
    timeline.move(OwnMove(5, "fire", "s2"))
    assert timeline.failure is None
    timeline.move(OwnMove(6, "wait"))
    assert timeline.failure.finding.symptom is TWO_LEADERS


def test_likely_cause_of_figure_8_is_the_wrong_commit(timeline_of):
    view = TimelineView(timeline_of(edited(NODE.answer, *FIGURE_8), "figure 8"))
    results = [(name, view.row(number)["result"]) for name, number in view.marks()[:2]]
    assert results == [("likely cause", "commits 2, answers c1"), ("first sign", "leader in term 4")]


@pytest.mark.parametrize(
    ("mistake", "scene", "advice"),
    [
        ("entries of old terms are committed by counting", "figure 8", OLD_TERM_COMMIT),
        ("a follower commits all it has", "figure 8", FOLLOWER_COMMITS),
        ("the leader does not save entries", "all servers crash", LEADER_DOES_NOT_SAVE),
        ("a follower does not save entries", "all servers crash", FOLLOWER_DOES_NOT_SAVE),
    ],
    ids=lambda text: text[:40],
)
def test_advice_is_about_the_role_that_has_erred(timeline_of, mistake, scene, advice):
    assert mistake_of(timeline_of(edited(NODE.answer, *SAFETY_MISTAKES[mistake]), scene).failure).advice == advice


def test_each_scene_is_found_by_its_name():
    scenes = NODE_WITH_SNAPSHOTS.scenes
    assert tuple(DebugTarget("").scene_named(name_of(scene.title))[0] for scene in scenes) == scenes


def test_rows_mark_what_was_changed_added_and_removed():
    rows = rows_of(b'{"same": [1], "changed": 2, "added": null}', b'{"same": [1], "changed": 1, "removed": 3}')
    changes = [ValueRow("changed", "2", "1"), ValueRow("added", "null", ""), ValueRow("removed", "", "3")]
    assert rows == [ValueRow("same", "[1]"), *changes]
