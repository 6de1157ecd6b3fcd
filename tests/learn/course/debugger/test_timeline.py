"""The debugger can go back to any event, and continue from there."""

import random
import re
from contextlib import suppress
from dataclasses import replace

import pytest

from tests.learn.course.final.nodes import (
    ANSWER,
    CONFIRM,
    FIGURE_8,
    MISTAKES,
    PROGRESS_MISTAKES,
    SAFETY_MISTAKES,
    WITH_CLASSES,
    edited,
)
from tests.learn.course.final.test_snapshots import WITH_SNAPSHOTS
from tests.support.systems import TAKES_SECONDS
from tfraft.errors import SettingError
from tfraft.learn.course.debugger.changes import ValueRow, rows_of
from tfraft.learn.course.debugger.requests import OwnMove, SavedMove
from tfraft.learn.course.debugger.saved_moves import make_again, make_first, read_moves
from tfraft.learn.course.debugger.targets import DebugTarget, name_of
from tfraft.learn.course.debugger.timeline import RunTimeline
from tfraft.learn.course.debugger.views import TimelineView, folds_of
from tfraft.learn.course.final.advice import mistake_of
from tfraft.learn.course.final.failures import NodeRun, RunFailure
from tfraft.learn.course.final.program import FileProgram
from tfraft.learn.course.final.symptoms import (
    FOLLOWER_COMMITS,
    FOLLOWER_DOES_NOT_SAVE,
    FOLLOWER_TIMES_OUT,
    LEADER_DOES_NOT_SAVE,
    LEADER_TIMES_OUT,
    NO_ANSWER,
    NO_COMMIT,
    NO_HEARTBEAT,
    NO_LEADER,
    NO_REPAIR,
    NO_REPLY,
    NO_TIMER,
    OLD_TERM_COMMIT,
    ORDER_OF_ACTIONS,
    TIMER_NEVER_ELAPSES,
    TWO_LEADERS,
    Milestone,
)
from tfraft.learn.course.steps.check import advice_lines
from tfraft.learn.course.syllabus import NODE, NODE_WITH_SNAPSHOTS

pytestmark = TAKES_SECONDS

ACTIONS = ("deliver", "drop", "duplicate", "fire", "crash", "restart", "isolate", "heal", "request", "repeat", "wait")
ENUM_TIMERS = "import enum\nSTATE = {}\nTimer = enum.Enum('Timer', 'BEAT')\n" + ANSWER.replace(
    '"heartbeat"', "Timer.BEAT"
)
NODES = {"solution": NODE.answer, "classes": WITH_CLASSES, "enum": ENUM_TIMERS}
MOVES = """{"format": "tf-raft moves 1",
"scene": "figure-8", "run": 1, "snapshots": false, "first_seed": 1,
"moves": [{"action": "wait"}]}"""
STALLS = {
    name: (PROGRESS_MISTAKES[name], *expected)
    for name, *expected in [
        ("a deposed leader has no timer", "only one", "sN receives RequestVote from sN", NO_TIMER),
        ("a refused candidate restarts the timer", "only one", "sN receives RequestVote from sN", TIMER_NEVER_ELAPSES),
        ("only one heartbeat", "an idle cluster keeps", "sN receives Vote from sN", NO_HEARTBEAT),
        (
            "heartbeats do not restart the timer",
            "an idle cluster keeps",
            "sN receives AppendEntries from sN",
            FOLLOWER_TIMES_OUT,
        ),
        ("a leader times out", "an idle cluster keeps", "sN timer election", LEADER_TIMES_OUT),
        ("a vote lasts for ever", "the leader crashes", "sN receives RequestVote from sN", NO_LEADER.advice),
        ("a commit needs all servers", "the leader crashes during a write", "sN receives Appended from sN", NO_COMMIT),
    ]
}
STALLS["no timer at the start"] = ("{}\n    restart_election_timer(me)", "{}"), "is elected", "sN starts", NO_TIMER
STALLS["no reply"] = (CONFIRM, ""), "a healthy cluster", "sN receives AppendEntries from sN", NO_REPLY
STALLS["next_index never goes back"] = (
    PROGRESS_MISTAKES["next_index never goes back"],
    "a follower catches up",
    "sN receives Appended from sN",
    NO_REPAIR,
)


class Unwatched(FileProgram):
    """Without the time limit, which needs a process of its own."""

    last_event = None

    def recover(self):
        pass


@pytest.fixture
def timeline_of(tmp_path):
    def recorded(code, name, run=0):
        (path := tmp_path / "node.py").write_text(code)
        scene, seed = DebugTarget("").scene_named(name)
        return RunTimeline(Unwatched(path), NodeRun(scene, scene.plays[run], seed))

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
        timeline.move(OwnMove(number, "deliver", number=event.what.received.number))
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
    assert timeline.failure.finding.rule.is_safety
    assert TWO_LEADERS in timeline.world.findings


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


@pytest.mark.slow
@pytest.mark.parametrize(("changes", "scene", "title", "advice"), STALLS.values(), ids=list(STALLS))
def test_stall_is_marked_and_advised_on_where_progress_ends(timeline_of, changes, scene, title, advice):
    runs = (timeline_of(edited(NODE.answer, *changes), scene, run) for run in (0, 1))
    timeline = next(one for one in runs if one.failure)
    view = TimelineView(timeline)
    marked = view.row(dict(view.marks())["progress ends"])["title"]
    assert (re.sub(r"s\d", "sN", marked), mistake_of(timeline.failure).advice) == (title, advice)


@pytest.mark.slow
def test_follower_that_never_answers_a_snapshot_is_asked_about_its_reply(timeline_of):
    timeline = timeline_of(edited(WITH_SNAPSHOTS, '    send(me, leader, "confirmed", end)\n', ""), "needs a snapshot")
    view = TimelineView(timeline)
    assert view.row(dict(view.marks())["progress ends"])["title"] == "s3 receives snapshot from s1"
    assert "Does a follower reply to every snapshot" in mistake_of(timeline.failure).advice


def test_snapshots_are_asked_about_in_any_scene_in_which_a_leader_takes_one(timeline_of):
    code = edited(WITH_SNAPSHOTS, 'send(me, server, "snapshot", me.snapshot)', "pass") + "THRESHOLD = 5\n"
    assert "Does the leader send its snapshot" in mistake_of(timeline_of(code, "a follower catches up").failure).advice


def test_role_that_has_erred_comes_before_the_questions_about_snapshots(timeline_of):
    failure = timeline_of(edited(NODE.answer, *SAFETY_MISTAKES["a follower commits all it has"]), "figure 8").failure
    with_snapshots = replace(failure, scene=replace(failure.scene, milestone=Milestone.SNAPSHOTS))
    assert mistake_of(with_snapshots).advice.startswith(f"{FOLLOWER_COMMITS} Does a follower refuse the snapshot")


def test_stall_after_a_crash_between_two_actions_asks_about_their_order_first(tmp_path):
    (tmp_path / "node.py").write_text(ANSWER)
    scene = NODE.scenes[0]
    world = NodeRun(scene, scene.plays[0]).played(FileProgram(tmp_path / "node.py"))
    world.crash_after = 1
    world.ask(min(world.leaders))
    failure = RunFailure(scene, world, world.stalled(NO_ANSWER, "c1 waits").finding)
    assert mistake_of(failure).advice.startswith(ORDER_OF_ACTIONS)


def test_verbose_stall_names_the_last_timer_and_leaves_out_what_repeats(timeline_of):
    timeline = timeline_of(edited(NODE.answer, *PROGRESS_MISTAKES["a deposed leader has no timer"]), "only one")
    lines = [line.strip() for line in TimelineView(timeline).lines()]
    after = lines[lines.index("^^^ no timer left") - 1 :]
    assert (after[0], len(after) < 20) == ("=> has no timer", True)


def test_only_long_series_of_known_events_are_folded():
    assert folds_of([*"ab" * 6, None, *"ab" * 5, "c", *"a" * 10]) == [(3, 12), (25, 34)]


def test_each_question_of_the_advice_begins_a_line():
    lines = advice_lines("No luck. Is it set? Is me.log long enough to be wrapped? It may be.", 40)
    assert [line[11:] for line in lines] == [
        "No luck.",
        "Is it set?",
        "Is me.log long enough to be",
        "  wrapped?",
        "It may be.",
    ]


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(1, 5))])
def test_described_moves_give_the_same_run_which_passes_its_audit(timeline_of, seed):
    timeline, rng, saved = timeline_of(NODE.answer, "the leader crashes"), random.Random(seed), []
    for _ in range(60 if seed else 15):
        move = random_move(timeline, rng)
        if move.action in ("drop", "duplicate") and not timeline.event(move.event).in_flight:
            continue
        with suppress(SettingError):
            description = make_first(timeline, move)
            saved[len(timeline.moves) - 1 :] = [description]
    again = timeline_of(NODE.answer, "the leader crashes")
    for move in saved:
        make_again(again, move)
    assert list(TimelineView(again).lines()) == list(TimelineView(timeline).lines())
    make_again(again, SavedMove("audit"))
    assert again.failure is None


def test_move_finds_its_message_although_changed_code_sends_more(timeline_of):
    timeline = timeline_of(NODE.answer, "a leader is elected")
    make_first(timeline, OwnMove(4, "fire", "s1"))
    saved = make_first(timeline, OwnMove(5, "deliver", number=1))
    chatty = edited(NODE.answer, "def start_election(me):\n", 'def start_election(me):\n    send(me, "s3", "Hello")\n')
    again = timeline_of(chatty, "a leader is elected")
    again.move(OwnMove(4, "fire", "s1"))
    make_again(again, saved)
    assert TimelineView(again).row(6)["title"] == "s3 receives RequestVote from s1"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_file_of_moves_is_read_as_editors_save_it(tmp_path, encoding):
    (path := tmp_path / "moves.json").write_text(f"\n{MOVES}\n\n", encoding, newline="\r\n")
    assert read_moves(path).moves == (SavedMove("wait"),)


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("\n", "is empty"),
        (MOVES[:-2], "is cut off"),
        ('{"type": "start"}', "is no file of moves"),
        (MOVES.replace("moves 1", "moves 2"), "from another release"),
        (MOVES.replace("wait", "wiat"), "'wiat'"),
        (MOVES.replace('{"action": "wait"}', ""), "length >= 1"),
    ],
)
def test_unusable_file_of_moves_is_refused_with_the_cause(tmp_path, text, cause):
    (path := tmp_path / "moves.json").write_text(text)
    with pytest.raises(SettingError, match=cause):
        read_moves(path)


def test_each_scene_is_found_by_its_name():
    scenes = NODE_WITH_SNAPSHOTS.scenes
    assert tuple(DebugTarget("").scene_named(name_of(scene.title))[0] for scene in scenes) == scenes


def test_rows_mark_what_was_changed_added_and_removed():
    rows = rows_of(b'{"same": [1], "changed": 2, "added": null}', b'{"same": [1], "changed": 1, "removed": 3}')
    changes = [ValueRow("changed", "2", "1"), ValueRow("added", "null", ""), ValueRow("removed", "", "3")]
    assert rows == [ValueRow("same", "[1]"), *changes]


def test_run_of_the_search_begins_at_its_restart_and_can_show_older_messages(timeline_of):
    timeline = timeline_of(WITH_SNAPSHOTS, "search-with-snapshots-history-1-call-1-old-messages")
    view = TimelineView(timeline)
    received = [view.details(number + 1)["received"] for number in range(20)]
    assert (view.row(1)["title"], next(filter(None, received))["sent_in"]) == ("all servers crash", 1)


def test_message_can_be_dropped_in_a_run_that_has_a_preparation(timeline_of):
    timeline = timeline_of(WITH_SNAPSHOTS, "search-with-snapshots-history-1")
    number = next(number for number, event in enumerate(timeline.events, 1) if event.in_flight)
    timeline.move(OwnMove(number, "drop", number=timeline.event(number).in_flight[0][4]))
    assert TimelineView(timeline).row(number + 1)["title"].endswith("is dropped")


def test_actions_that_a_crash_has_prevented_are_marked(timeline_of):
    timeline = timeline_of(ANSWER, "search-history-1-call-1-crash-1")
    number = next(number for number, event in enumerate(timeline.events, 1) if event.servers["s3"].disk)
    actions = TimelineView(timeline).details(number)["actions"]
    prevented = [action["kind"] for action in actions if action["text"].startswith("prevented by the crash")]
    assert prevented == ["send", "send"]
