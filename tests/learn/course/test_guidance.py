"""The check says what to write: for a step that is not begun, and for one milestone of the final step at a time."""

import json
import re
from dataclasses import replace
from pathlib import Path

import pytest

from tests.learn.course.final.stages import after_milestone
from tests.learn.course.solutions import answer, checked, with_functions
from tfraft.cli.app import run
from tfraft.cli.commands.learn_actions.results import scene_lines
from tfraft.cli.exit_codes import ExitCode
from tfraft.learn.course.final.languages import LANGUAGES
from tfraft.learn.course.final.milestones import TASKS
from tfraft.learn.course.final.symptoms import Milestone
from tfraft.learn.course.guidance import Guidance, guidance_for, hints_for
from tfraft.learn.course.starters import has_untouched_milestone, is_untouched
from tfraft.learn.course.steps.check import FailedRun, Report
from tfraft.learn.course.steps.order import STEPS
from tfraft.learn.course.student import Mistake, Rule
from tfraft.learn.course.syllabus import NODE, check_step

STARTERS = {"node.py": NODE.start} | {one.file: one.starter_for(Path(one.file)) for one in LANGUAGES}
IN_STARTERS = [milestone for milestone in Milestone if milestone <= Milestone.CLIENTS]


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def failing_from(milestone, symptom="no leader"):
    """The report of a node that fails all scenes from this milestone on."""
    passed = [scene.title for scene in NODE.scenes if scene.milestone < milestone]
    failed = [scene.title for scene in NODE.scenes if scene.milestone >= milestone]
    return Report(passed, failed, 0, 1, FailedRun(failed[0], [], Mistake(Rule("A rule."), "facts", symptom=symptom)))


@pytest.mark.parametrize("file", STARTERS)
def test_starter_is_untouched_with_other_line_endings_and_comments(file):
    comment = "# mine\n" if file.endswith(".py") else "// mine\n"
    assert is_untouched("\ufeff" + (STARTERS[file] + comment).replace("\n", "\r\n"), STARTERS[file])


@pytest.mark.parametrize("file", STARTERS)
def test_code_at_the_end_touches_the_starter_and_only_its_last_milestone(file):
    text = STARTERS[file] + "x = 1\n"
    assert not is_untouched(text, STARTERS[file])
    assert [has_untouched_milestone(text, STARTERS[file], one) for one in IN_STARTERS] == [True] * 4 + [False]


@pytest.mark.parametrize("file", STARTERS)
@pytest.mark.parametrize("milestone", IN_STARTERS)
def test_each_rule_names_a_function_of_the_starter(file, milestone):
    guidance = guidance_for(NODE, failing_from(milestone), STARTERS[file], STARTERS[file])
    assert sum(bool(re.match(r"  - \w+\(\): ", line)) for line in guidance.lines) == len(TASKS[milestone].rules)


def test_node_of_another_design_gets_the_rules_without_names_and_keeps_its_failure():
    guidance = guidance_for(NODE, failing_from(Milestone.CRASHES), "", NODE.start)
    assert guidance.is_begun
    assert guidance.lines[0] == "Milestone 3, log, is reached. Later milestones test its functions further."
    assert "()" not in "".join(guidance.lines)


def test_node_that_fails_only_one_scene_gets_no_task():
    failed = next(scene.title for scene in NODE.scenes if scene.milestone is Milestone.LOG)
    passed = [scene.title for scene in NODE.scenes if scene.title != failed]
    report = replace(failing_from(Milestone.LOG), passed=passed, failed=[failed])
    assert guidance_for(NODE, report, "", NODE.start) == Guidance([], is_begun=True, milestone=Milestone.LOG)


@pytest.mark.parametrize(("written", "has_task"), [(3, True), (4, False)])
def test_failing_milestone_has_its_task_until_the_next_one_is_written(written, has_task):
    guidance = guidance_for(NODE, failing_from(Milestone.LOG), after_milestone(written), NODE.start)
    assert bool(guidance.lines) == has_task


def test_replication_does_not_change_the_grade():
    assert failing_from(Milestone.REPLICATION).grade == failing_from(Milestone.LOG).grade


def test_only_one_failed_scene_is_listed():
    assert scene_lines(NODE, failing_from(Milestone.LOG))[3:] == ["  FAILED  a healthy cluster answers clients"]


def test_error_in_the_code_is_never_replaced_by_a_task():
    assert guidance_for(NODE, failing_from(Milestone.LOG, symptom=""), after_milestone(1), NODE.start) is None


@pytest.mark.parametrize("milestone", Milestone)
def test_each_milestone_has_a_task_and_a_hint(milestone):
    assert TASKS[milestone].rules
    assert hints_for(NODE, milestone)


@pytest.mark.parametrize("step", STEPS.values(), ids=STEPS)
def test_each_function_of_a_starter_has_a_rule(step):
    lines = guidance_for(step, failing_from(Milestone.ELECTIONS), step.start, step.start, width=1000).lines
    kinds = "".join("-" if line.startswith("  - ") else "f" for line in lines[1:])
    assert re.fullmatch("(f-+)+", kinds)


@pytest.mark.slow
@pytest.mark.parametrize("step", ["election", "log"])
@pytest.mark.parametrize("written", [1, 2])
def test_correct_functions_lead_to_the_rules_of_the_next_one(tmp_path, step, written):
    functions = STEPS[step].world.functions
    code = with_functions(step, *functions[:written])
    guidance = guidance_for(STEPS[step], checked(tmp_path, step, code), code, STEPS[step].start)
    assert not guidance.is_begun
    assert guidance.lines[0].startswith(f"Your code has worked up to {functions[written]}(), ")
    assert set(re.findall(r"(\w+)\(\)", " ".join(guidance.lines))) == {functions[written]}


@pytest.mark.slow
def test_mistake_before_an_untouched_function_is_not_replaced_by_a_task(tmp_path):
    step = STEPS["election"]
    code = with_functions("election", "on_election_timeout").replace("me.current_term += 1", "pass")
    assert guidance_for(step, checked(tmp_path, "election", code), code, step.start) is None


def first_words(tmp_path, step, code):
    return " ".join(guidance_for(STEPS[step], checked(tmp_path, step, code), code, STEPS[step].start).lines)


@pytest.mark.slow
def test_mistake_that_only_a_later_scene_shows_comes_before_the_next_function(tmp_path):
    code = with_functions("election", "on_election_timeout", "on_request_vote")
    code = code.replace("me.voted_for not in (None, request.candidate_id)", "False")
    assert first_words(tmp_path, "election", code).startswith("Before you write on_request_vote_reply(), correct on_")


@pytest.mark.slow
@pytest.mark.parametrize("step", ["election", "log"])
@pytest.mark.parametrize("written", [(1,), (2,), (0, 2), (1, 2)], ids=str)
def test_correct_functions_in_another_order_are_not_blamed(tmp_path, step, written):
    code = with_functions(step, *(STEPS[step].world.functions[position] for position in written))
    expected = "Your code has worked up to" if 0 in written else "You have not written"
    assert first_words(tmp_path, step, code).startswith(expected)


@pytest.mark.slow
@pytest.mark.parametrize(("step", "name"), [(step, name) for step in STEPS for name in STEPS[step].world.functions])
def test_function_that_always_raises_is_never_said_to_have_worked(tmp_path, step, name):
    code = f"{STEPS[step].start}\ndef {name}(*arguments):\n    return 1 / 0\n"
    guidance = guidance_for(STEPS[step], checked(tmp_path, step, code), code, STEPS[step].start)
    assert guidance is None or "has worked" not in " ".join(guidance.lines)


@pytest.mark.slow
@pytest.mark.parametrize("broken", ["may_change", "is_committed", "steps_down"])
def test_function_that_has_run_does_not_vouch_for_one_that_has_not(tmp_path, broken):
    code = with_functions("membership", "configuration") + f"\ndef {broken}(*arguments):\n    return 1 / 0\n"
    assert "has worked" not in first_words(tmp_path, "membership", code)


@pytest.mark.slow
def test_function_above_its_empty_twin_is_not_called_unwritten(tmp_path):
    code = answer("election") + STEPS["election"].start
    assert "defines on_election_timeout() more than once" in first_words(tmp_path, "election", code)


def test_task_of_a_step_needs_no_files_because_a_browser_has_none(monkeypatch):
    step = STEPS["persistence"]
    start = step.start_with({"election": "def with_an_error(:"})
    monkeypatch.setattr("tfraft.learn.course.steps.order._FILES", Path("missing"))
    assert guidance_for(step, failing_from(Milestone.ELECTIONS), start, start).lines[1].startswith("on_restart(): ")


@pytest.mark.process
@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_untouched_first_step_fails_with_its_rules_instead_of_a_story(capsys, encoding):
    Path("election.py").write_text(STEPS["election"].start, encoding=encoding, newline="\r\n")
    assert run(["learn", "check", "election"]) == ExitCode.VIOLATION
    output = capsys.readouterr().out
    assert "  - It refuses a request of an older term.\n" in output
    assert "FAILED" not in output


@pytest.mark.slow
@pytest.mark.process
def test_third_step_is_untouched_with_the_code_that_it_carries(capsys):
    for step in ("election", "log"):
        Path(f"{step}.py").write_text(answer(step), encoding="utf-8")
    run(["learn", "new", "persistence"])
    run(["learn", "check", "persistence"])
    assert "You have not written any code" in capsys.readouterr().out


@pytest.mark.slow
@pytest.mark.process
@pytest.mark.parametrize("written", range(5))
def test_rules_of_a_milestone_lead_to_the_next_one_and_to_its_hints(capsys, written):
    Path("node.py").write_text(after_milestone(written), encoding="utf-8")
    assert run(["learn", "check", "node"]) == ExitCode.VIOLATION
    output = capsys.readouterr().out
    assert re.findall(r"To write now: milestone (\d)", output) == [str(written + 1)]
    assert "FAILED" not in output
    run(["learn", "hint", "node", "--json"])
    assert json.loads(capsys.readouterr().out)["value"]["hints"] == hints_for(NODE, Milestone(written + 1))[:1]


@pytest.mark.slow
@pytest.mark.process
def test_rules_of_all_milestones_lead_to_a_finished_step():
    Path("node.py").write_text(after_milestone(5), encoding="utf-8")
    assert run(["learn", "check", "node", "--seeds", "2"]) == ExitCode.OK


@pytest.mark.slow
@pytest.mark.process
def test_milestone_that_is_begun_shows_its_rules_and_its_failure(capsys):
    Path("node.py").write_text(after_milestone(1).replace('me.set_timer("heartbeat", 50)', ""), encoding="utf-8")
    run(["learn", "check", "node"])
    output = capsys.readouterr().out
    assert "To write now: milestone 1" in output
    assert "Symptom:" in output


@pytest.mark.slow
@pytest.mark.process
def test_error_in_the_code_is_shown_without_the_missing_saves(capsys):
    Path("node.py").write_text(after_milestone(1).replace('"heartbeat", 50', '"heartbeat", 0.05'), encoding="utf-8")
    run(["learn", "check", "node"])
    output = capsys.readouterr().out
    assert "milliseconds" in output
    assert "Unsafe:" not in output


@pytest.mark.slow
@pytest.mark.parametrize(
    ("milestone", "function"),
    [
        (one, name)
        for one in IN_STARTERS[:3]
        for name in TASKS[one].rules
        if not any(name in TASKS[earlier].rules for earlier in Milestone if earlier < one)
    ],
)
def test_check_of_an_empty_function_leaves_out_distant_milestones(milestone, function):
    path = Path("node.py")
    path.write_text(f"{after_milestone(milestone)}\ndef {function}(*args): pass", encoding="utf-8")
    played = {}
    check_step(NODE, path, 1, on_result=played.__setitem__, on_failure=lambda report: None)
    assert max(scene.milestone for scene in NODE.scenes if scene.title in played) in (milestone, milestone + 1)


@pytest.mark.slow
@pytest.mark.process
def test_time_limit_in_a_later_scene_does_not_hide_a_failure(capsys):
    code = f"{NODE.start}\ndef on_election_timeout(me):\n    while len(me.servers) == 5: pass"
    Path("node.py").write_text(code, encoding="utf-8")
    run(["learn", "check", "node", "--time-limit", "20"])
    assert "To write now: milestone 1" in capsys.readouterr().out


@pytest.mark.slow
@pytest.mark.process
def test_list_of_steps_shows_the_milestone(capsys):
    Path("node.py").write_text(after_milestone(1), encoding="utf-8")
    run(["learn", "check", "node"])
    run(["learn"])
    assert "You are at milestone 2, replication.\n\nNext: tf-raft learn check node" in capsys.readouterr().out
