"""Tells a student what to write next: the empty functions of a step, or of the first unfinished milestone.

The milestones are the parts of the final step (see `final/symptoms.py`).
"""

import ast
import re
from dataclasses import replace

from tfraft.learn.course.carry import parse_or_empty, without_carried
from tfraft.learn.course.final.milestones import HINTS, TASKS
from tfraft.learn.course.final.symptoms import Milestone
from tfraft.learn.course.final.verdict import NEARLY_ALL
from tfraft.learn.course.starters import has_untouched_milestone, is_untouched, written_milestones
from tfraft.learn.course.steps.check import Report, wrap_text
from tfraft.learn.course.steps.order import CourseStep
from tfraft.learn.course.syllabus import AnyStep, FinalStep
from tfraft.support.record import record


@record
class Guidance:
    """The next task, as lines of text.

    Unless `is_begun`, the failure of the check only reflects the missing code, and is not shown. `lines` is empty if
    the code is past the milestone: then the code has a mistake, and nothing is left to write."""

    lines: list[str]
    is_begun: bool
    milestone: Milestone | None = None


def guidance_for(step: AnyStep, report: Report, text: str, starter: str, width: int = 100) -> Guidance | None:
    """The task after a check of all scenes, or None if the result needs none.

    `text` is the student's file, which began as `starter`. It is empty if only a command is known."""
    if report.failure is None or report.failure.mistake.is_fatal:
        return None
    if not isinstance(step, FinalStep):
        return _step_task(step, report, text, starter, report.failure.mistake.function, width)
    unfinished = [scene.milestone for scene in step.scenes if scene.title in report.failed]
    # A failure without a symptom is an error in the code, such as an exception, and has to be corrected first.
    if not unfinished or not report.failure.mistake.symptom:
        return None
    milestone = min(unfinished)
    # Students may write a milestone elsewhere, and leave its section empty. Then its first scene passes.
    first_scene = next(scene for scene in step.scenes if scene.milestone is milestone)
    is_empty = is_untouched(text, starter) or has_untouched_milestone(text, starter, milestone)
    is_begun = not is_empty or first_scene.title in report.passed
    is_past = {milestone, milestone + 1} <= written_milestones(text, starter) or _nearly_passes(step, report, milestone)
    lines = [] if is_begun and is_past else _milestone_task(milestone, text, width)
    return Guidance(lines, is_begun, milestone)


def without_later_faults(report: Report, guidance: Guidance | None) -> Report:
    """The report to show. Every node is unsafe until it is complete, so only a complete node gets that remark."""
    has_task = guidance is not None and bool(guidance.lines)
    has_error = report.failure is not None and not report.failure.mistake.symptom
    if has_task or has_error:
        return replace(report, unsafe_failure=None)
    return report


def _nearly_passes(step: FinalStep, report: Report, milestone: Milestone) -> bool:
    """Whether nearly all scenes of a milestone pass, and nearly all of the next one, if there is one."""
    for number in (milestone, milestone + 1):
        results = [scene.title in report.passed for scene in step.scenes if scene.milestone == number]
        if sum(results) < NEARLY_ALL * len(results):
            return False
    return True


def hints_for(step: AnyStep, milestone: Milestone) -> list[str]:
    """The hints of a step. The final step has different ones for each milestone."""
    if not isinstance(step, FinalStep):
        return list(step.hints)
    return list(HINTS.get(milestone, ()))


def title_of(milestone: Milestone) -> str:
    """Such as "Milestone 3, log"."""
    return f"Milestone {milestone.value}, {milestone.name.lower()}"


def _step_task(step: CourseStep, report: Report, text: str, starter: str, failed: str, width: int) -> Guidance | None:
    """The functions to write, and their rules: at first all, and later the function `failed` if it is untouched.

    If other scenes have found a mistake in a written function, that one comes first. The rules are the list items in
    the docstrings of the starter."""
    functions = _functions_in(without_carried(starter))
    own = _functions_in(text)
    unwritten = [
        name for name in functions if name in own and is_untouched(*map(ast.unparse, (own[name], functions[name])))
    ]
    wrong = next((name for name in functions if name in report.mistakes and name not in unwritten), None)
    if is_untouched(text, starter):
        lines = ["You have not written any code for this step yet. These are its functions, and their rules:"]
    elif failed not in unwritten:
        return None
    elif wrong:
        lines = wrap_text("", f"Before you write {failed}(), correct {wrong}(). {report.mistakes[wrong]}", width)
        functions = {wrong: functions[wrong]}
    else:
        written = set(step.world.functions).difference(unwritten)
        is_first = failed == next(iter(functions))
        has_worked = not is_first and bool(written) and written.issubset(report.worked)
        lines = wrap_text("", _progress_up_to(failed, text, has_worked=has_worked), width)
        lines.append("The check needs that function before it can test the others fully. To write now:")
        functions = {failed: functions[failed]}
    for name, function in functions.items():
        summary, *rules = re.split(r"\n+- ", ast.get_docstring(function) or "")
        lines += wrap_text("", f"{name}(): {_in_one_line(summary)}", width)
        for rule in rules:
            lines += wrap_text("  - ", _in_one_line(rule), width)
    return Guidance(lines, is_begun=False)


def _progress_up_to(name: str, text: str, *, has_worked: bool) -> str:
    """The sentence about the unwritten function `name`. With `has_worked`, all written ones have run without failing.

    Never say that a function is correct: the scenes may have tested only some of its cases."""
    if len(re.findall(rf"^def {name}\b", text, re.MULTILINE)) > 1:
        return f"Your file defines {name}() more than once. Python uses the last definition, which is still empty."
    if not has_worked:
        return f"You have not written {name}() yet."
    return f"Your code has worked up to {name}(), which you have not written yet."


def _functions_in(code: str) -> dict[str, ast.FunctionDef]:
    """The functions by their names. As in Python, the last definition of a name counts."""
    return {node.name: node for node in parse_or_empty(code).body if isinstance(node, ast.FunctionDef)}


def _in_one_line(text: str) -> str:
    """The first paragraph of a text."""
    return " ".join(text.partition("\n\n")[0].split())


def _milestone_task(milestone: Milestone, text: str, width: int) -> list[str]:
    task = TASKS[milestone]
    lines = []
    if milestone is not Milestone.ELECTIONS:
        lines.append(f"{title_of(Milestone(milestone - 1))}, is reached. Later milestones test its functions further.")
    lines += wrap_text("", f"To write now: {title_of(milestone).lower()}. {task.goal}", width)
    for function, rule in task.rules.items():
        lines += wrap_text("  - ", _label(function, text) + rule, width)
    return lines


def _label(function: str, text: str) -> str:
    """The function's name as the student's file spells it, such as onRequest; empty if it has no such function."""
    found = re.search(rf"\b({function.replace('_', '_?')})\(", text, re.IGNORECASE)
    return f"{found[1]}(): " if found else ""
