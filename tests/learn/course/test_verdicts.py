"""Steps 1 to 5: correct solutions of any style pass, and the scenes find and explain what students get wrong."""

import pytest

from tests.learn.course import mutants
from tests.learn.course.mistakes import MISTAKES
from tests.learn.course.solutions import changed, checked, correct_files, explained, with_mistake
from tests.project.docs.blocks import the_block
from tfraft.learn.course.steps import persistence
from tfraft.learn.course.steps.check import check
from tfraft.learn.course.steps.order import STEPS
from tfraft.learn.course.steps.runs import random_run, run_actions, run_scene
from tfraft.learn.course.student import Guarantee, Student

CORRECT = [(step, style) for step in STEPS for style in correct_files(step)]
ALL_MISTAKES = [(step, name) for step in STEPS for name in MISTAKES[step]]


@pytest.mark.slow
@pytest.mark.parametrize(("step", "style"), CORRECT)
def test_correct_solution_passes(step, style):
    report = check(STEPS[step], correct_files(step)[style], 20)
    assert (report.failure, report.grade) == (None, 100)


def test_leader_that_ignores_a_late_refusal_gets_another_election():
    """In this run, a candidate wins before the refusal with a higher term arrives."""
    world = STEPS["election"].world
    student = Student(correct_files("election")["dataclasses"], world.functions)
    assert run_actions(world, student, *random_run(world, 133)).mistake is None


@pytest.mark.campaign(extends=test_correct_solution_passes)
@pytest.mark.parametrize(("step", "style"), CORRECT)
def test_correct_solution_passes_2000_random_clusters(step, style):
    assert check(STEPS[step], correct_files(step)[style], 2000).failure is None


@pytest.mark.slow
@pytest.mark.parametrize(("step", "name"), ALL_MISTAKES)
def test_scenes_catch_a_mistake_without_random_clusters(step, name, tmp_path):
    (tmp_path / "wrong.py").write_text(with_mistake(step, name)[0])
    world = STEPS[step].world
    student = Student(tmp_path / "wrong.py", world.functions)
    assert any(run.mistake for scene in STEPS[step].scenes for run in run_scene(world, student, scene))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("step", "name", "harm"),
    [
        ("election", "the longer log wins", "a write is lost"),
        ("election", "refusals count as votes", "there are two leaders in term"),
        ("election", "only longer logs get votes", "have no leader"),
        ("log", "entries of older terms are counted", "a write is lost"),
        ("log", "next_index never falls", "it is never committed"),
        ("persistence", "a command is committed at once", "a write is lost"),
        ("snapshots", "a late snapshot is compared with the last one", "clients that have read it there lose it"),
        ("snapshots", "uncommitted entries are in the snapshot", "after a restart"),
        ("membership", "votes from outside count", "there are two leaders in term"),
        ("membership", "an uncommitted own entry is enough", "a write is lost"),
    ],
)
def test_explanation_marks_the_cause_and_plays_on_to_the_harm(step, name, harm, tmp_path):
    code, lines = with_mistake(step, name)
    mistake = checked(tmp_path, step, code, 0).failure.mistake
    assert mistake.line in lines
    assert harm in mistake.harm


@pytest.mark.campaign(extends=test_explanation_marks_the_cause_and_plays_on_to_the_harm)
def test_nine_of_ten_explanations_mark_the_wrong_line_or_none_if_one_is_missing(tmp_path):
    right = harm = 0
    for step, name in ALL_MISTAKES:
        code, lines = with_mistake(step, name)
        mistake = checked(tmp_path, step, code, 0).failure.mistake
        right += mistake.line in (lines or [None])
        harm += bool(mistake.harm)
    print(f"{len(ALL_MISTAKES)} mistakes: {right} with the right line, {harm} with harm")
    assert min(right, harm) >= 0.9 * len(ALL_MISTAKES)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("step", "name", "function"),
    [
        ("election", "the vote of an old term stays", "see_term(), called by on_request_vote()"),
        ("election", "logs are not compared", "on_request_vote()"),
        ("log", "a conflict deletes nothing", "on_append_entries()"),
        ("persistence", "a client's command is not saved", "on_client_request()"),
        ("persistence", "the vote is not restored", "on_restart()"),
        ("snapshots", "the state is not replaced", "on_install_snapshot()"),
    ],
)
def test_missing_statement_is_reported_with_its_function_and_without_a_line(step, name, function, tmp_path):
    report = checked(tmp_path, step, with_mistake(step, name)[0], 0)
    assert report.failure.mistake.line is None
    assert any(line.startswith(f"Look at:   {function}.") for line in explained(tmp_path, step, report))


@pytest.mark.slow
def test_starter_of_persistence_with_correct_earlier_steps_fails_by_its_first_rule(tmp_path):
    start = STEPS["persistence"].start_with({step: STEPS[step].answer for step in ("election", "log")})
    assert checked(tmp_path, "persistence", start, 0).failure.mistake.rule == persistence.SAVES_TERM


def test_solution_that_stalls_is_not_unsafe(tmp_path):
    report = checked(tmp_path, "election", with_mistake("election", "all must agree")[0], 0)
    assert {rule.guarantee for rule in report.broken_rules} == {Guarantee.PROGRESS}


def test_solution_that_stalls_first_and_then_elects_two_leaders_is_unsafe(tmp_path):
    report = checked(tmp_path, "election", with_mistake("election", "the term stays")[0], 0)
    assert (report.failure.mistake.rule.guarantee, report.is_unsafe) == (Guarantee.PROGRESS, True)


@pytest.mark.slow
def test_global_variable_is_no_disk(tmp_path):
    code = changed(
        "persistence", "def save(me):\n    me.save(", "DISK = {}\n\n\ndef save(me):\n    me.save(1)\n    DISK.update("
    )
    code = code.replace(
        "def on_restart(me, saved):\n",
        "def on_restart(me, _):\n    saved = {'term': 0, 'vote': None, 'log': []} | DISK\n",
    )
    assert checked(tmp_path, "persistence", code, 0).failure.mistake.rule == persistence.SAVES_TERM


@pytest.mark.slow
@pytest.mark.process
@pytest.mark.timeout(900)
def test_sample_of_mutants_is_caught_or_harmless():
    assert mutants.main(["election", "log", "snapshots", "membership", "node", "--sample", "8"]) == 0


def test_course_page_shows_the_current_explanation_of_a_mistake(tmp_path):
    report = checked(tmp_path, "election", with_mistake("election", "half is enough")[0], 0)
    assert the_block("docs/learn.md", "What happened in “two").text.splitlines() == explained(
        tmp_path, "election", report
    )
