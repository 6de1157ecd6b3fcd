"""The final step accepts correct nodes of any design, and finds typical mistakes without luck."""

import pytest

from tests.course.final.nodes import ANSWER, CORRECT, PROGRESS_MISTAKES, SAFETY_MISTAKES, WITH_CLASSES, edited
from tfraft.course.check import explanation
from tfraft.course.final.program import FileProgram
from tfraft.course.final.scenes import SCENES, random_play
from tfraft.course.final.verdict import LINEARIZABLE, failure_in
from tfraft.course.syllabus import NODE, check_step
from tfraft.trace.step import read_header

MISTAKES = PROGRESS_MISTAKES | SAFETY_MISTAKES


@pytest.fixture
def path(tmp_path):
    return tmp_path / "node.py"


def checked(path, code, seeds=3):
    path.write_text(code)
    return check_step(NODE, path, seeds)


def failures(path, code, seed):
    """The scenes that fail if the student's code gets the random numbers of this seed."""
    path.write_text(code)
    program = FileProgram(path)
    return (failure for scene in SCENES if (failure := failure_in(scene, program, seed)))


@pytest.mark.slow
@pytest.mark.parametrize("design", CORRECT)
def test_correct_node_passes(path, design):
    assert checked(path, CORRECT[design]).failure is None


@pytest.mark.slow
@pytest.mark.parametrize("mistake", MISTAKES)
def test_mistake_fails_in_a_scene(path, mistake):
    assert any(failures(path, edited(ANSWER, *MISTAKES[mistake]), seed=0))


@pytest.mark.campaign
@pytest.mark.parametrize("seed", range(1, 21))
def test_verdicts_do_not_depend_on_random_numbers(path, seed):
    missed = [name for name, changes in MISTAKES.items() if not any(failures(path, edited(ANSWER, *changes), seed))]
    rejected = []
    for design, code in CORRECT.items():
        rejected += [(design, failure.title) for failure in failures(path, code, seed)]
        runs = (failure_in(random_play(1, one), FileProgram(path), one) for one in range(100 * seed, 100 * seed + 20))
        rejected += [(design, failure.mistake.facts) for failure in runs if failure]
    assert (missed, rejected) == ([], [])


@pytest.mark.slow
@pytest.mark.parametrize(
    "changes",
    [
        ("if self.log[index].term == self.me.current_term:", "if True:"),
        ("self.reads[0][0] < confirmed", "self.reads[0][0] <= confirmed + 9"),
        ("self.log[index : index + 1] != [entry]", "True"),
        ("self.me.current_term, self.vote, self.log]", "self.me.current_term, None, self.log]"),
    ],
)
def test_mistake_in_another_design_fails_in_a_scene(path, changes):
    assert any(failures(path, edited(WITH_CLASSES, *changes), seed=0))


def test_lost_write_is_unsafe_and_has_a_story_and_a_trace(path):
    report = checked(path, edited(ANSWER, *SAFETY_MISTAKES["a follower does not save entries"]))
    assert (report.is_unsafe, report.failure.mistake.rule) == (True, LINEARIZABLE)
    lines = explanation(report.failure, path, width=1000)
    assert lines[0] == "What happened in “a server crashes after a write”:"
    assert "  s2 crashes and restarts in term 1" in lines
    assert "Do the leader and the follower save an entry before they count or confirm it?" in "".join(lines)
    path.write_text(report.failure.trace)
    assert read_header(path).servers == ["s1", "s2", "s3"]


def test_starter_is_incomplete_but_not_unsafe(path):
    report = checked(path, NODE.start)
    assert (report.grade, report.is_unsafe) == (0, False)


def test_global_variables_are_neither_shared_nor_kept_in_a_crash(path):
    code = edited(ANSWER, "saved or (", "DISK.get(me.server_id) or (", "me.save(", "DISK[me.server_id] = (")
    assert any(failures(path, f"{code}DISK = {{}}\n", seed=0))


@pytest.mark.parametrize(
    ("before", "after", "facts"),
    [
        ('"heartbeat", HEARTBEAT_MS', '"heartbeat", 0.05', "takes a name and milliseconds, such as 150, not 0.05"),
        ('{"number": number, "result": result}', "result", 'a client expects {"number": number, "result": '),
        ("me.send(server, {", "me.send(me.servers, {", "takes the name of a server or a client, not ('s1',"),
        ("me.save((me.current_term, me.voted_for, me.log))", "me.save(me)", "me itself cannot be sent or saved"),
        ("me.votes.add(voter)", "me.vote.add(voter)", "has no attribute 'vote'"),
    ],
)
def test_wrong_use_is_reported_with_its_line(path, before, after, facts):
    code = edited(ANSWER, before, after)
    mistake = next(failures(path, code, seed=0)).mistake
    assert facts in mistake.facts
    assert after in code.splitlines()[mistake.line - 1]
