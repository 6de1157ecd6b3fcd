"""A slip is explained, and no correct line is blamed for it. Any object can be in any field that a student sets."""

import pytest

from tests.learn.course.solutions import changed, checked, line_of
from tfraft.learn.course.steps.observers import CourseStory
from tfraft.learn.course.steps.order import STEPS
from tfraft.learn.course.steps.runs import replay_actions, run_scene
from tfraft.learn.course.student import ENDS, Mistake, Student

pytestmark = pytest.mark.slow

OBJECTS = ("me", "object()", "[me]", "{me: me}", "frozenset([me])", "b'x'", "'x'", "None", "1.5", "len")
ODD_OBJECTS = ("Text(me.role)", "Text(me.server_id)", "'\\ud800'", "Unprintable()")
CLASSES = """
class Text(str): ...
class Unprintable:
    def __repr__(self): return self.missing
"""
AFTER = {
    "election": "me.request_votes()",
    "log": "follower = reply.server_id",
    "persistence": "me.append_command(command)",
    "snapshots": "me.discard_through(index)",
}
"""For each step, the statement of its solution that the slip follows."""
SLIPS = [
    *((step, f"me.{field} = X") for step in AFTER for field in STEPS[step].world.api._writable),
    ("election", "me.votes_granted.add(X)"),
    ("election", "me.votes_granted = [X]"),
    ("log", "me.next_index[X] = 1"),
    ("log", "me.next_index['s2'] = X"),
    ("log", "me.match_index[X] = 0"),
    ("log", "me.match_index['s2'] = X"),
    ("persistence", "me.log.append(X)"),
    ("persistence", "me.append_command(X)"),
    ("persistence", "me.save(X)"),
    ("snapshots", "me.state['x'] = X"),
    ("snapshots", "me.next_index['s2'] = X"),
    ("snapshots", "me.save_snapshot(index, me.term_at(index), {'x': X})"),
]


@pytest.mark.parametrize(("step", "slip"), SLIPS)
def test_run_with_any_object_in_a_field_has_a_trace(tmp_path, step, slip):
    world = STEPS[step].world
    path = tmp_path / "slip.py"
    for value in (*OBJECTS, *ODD_OBJECTS):
        code = changed(step, AFTER[step], f"{AFTER[step]}; {slip.replace('X', value)}")
        path.write_text(code + CLASSES, encoding="utf-8")
        student = Student(path, world.functions)
        run = next(run_scene(world, student, STEPS[step].scenes[0]))
        story = CourseStory()
        replay_actions(world, student, run.logs, run.actions, story)
        assert story.trace("a title", run.mistake or Mistake(ENDS, "none"), 0)


@pytest.mark.parametrize(
    ("step", "right", "wrong"),
    [
        ("election", "me.votes_granted.add(reply.server_id)", "me.votes_granted.add(reply)"),
        ("log", "me.next_index[follower] = me.match_index[follower] + 1", "me.next_index[follower] = reply"),
        ("persistence", "me.append_command(command)", "me.log.append(command)"),
    ],
)
def test_line_that_stores_the_wrong_object_is_blamed(tmp_path, step, right, wrong):
    assert line_of(tmp_path, step, checked(tmp_path, step, changed(step, right, wrong), 0)) == wrong


@pytest.mark.parametrize(("step", "function"), [("election", "on_request_vote"), ("log", "on_append_entries")])
def test_forgotten_return_is_named_and_blamed_on_no_line(tmp_path, step, function):
    mistake = checked(tmp_path, step, changed(step, "    return True\n", ""), 0).failure.mistake
    assert (mistake.function, mistake.line, "`return True`" in mistake.facts) == (function, None, True)


def test_vote_that_a_list_counts_twice_is_blamed_on_the_line_that_adds_it(tmp_path):
    code = changed("election", "{me.server_id}", "[me.server_id]").replace(".add(", ".append(")
    report = checked(tmp_path, "election", code, 0)
    assert line_of(tmp_path, "election", report) == "me.votes_granted.append(reply.server_id)"


def test_wrong_key_of_match_index_is_not_blamed_on_the_test_for_a_majority(tmp_path):
    code = changed("log", "me.match_index[follower] = ", "me.match_index[reply] = ")
    mistake = checked(tmp_path, "log", code, 0).failure.mistake
    assert (mistake.line, "each key of match_index" in mistake.facts) == (None, True)
