"""The actions of `learn` that hand out the course: `list`, `new`, `hint` and `answer`."""

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from tfraft.cli.commands.learn_actions.progress import change_since_pass, is_finished, own_files, progress, remember
from tfraft.cli.commands.learn_actions.student_code import StudentCode, code_of
from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.output.results import print_result
from tfraft.errors import SettingError
from tfraft.learn.course.carry import continued_by
from tfraft.learn.course.final.symptoms import Milestone
from tfraft.learn.course.guidance import hints_for, title_of
from tfraft.learn.course.steps.check import wrap_text
from tfraft.learn.course.syllabus import (
    NODE,
    SYLLABUS,
    AnyStep,
)


def _remark_on_pass(name: str, known: dict[str, Any]) -> str:
    """Which code has passed a step, unless that is simply the student's file as it is now."""
    if not known.get("finished"):
        return ""
    file = Path(str(known.get("file") or "your program"))
    own_file = Path(f"{name}.py")
    if change := change_since_pass(known):
        return f"{change} since it passed."
    if not known["code"]:
        return "Your program has passed once. Its files are unknown, so check it again after each change."
    if own_file.exists() and os.path.realpath(own_file) != os.path.realpath(file):
        return f"What has passed is {str(file).removeprefix(os.getcwd() + os.sep)}, not {own_file}."
    return ""


def show_all(*, as_json: bool) -> int:
    """List the steps of the course, and mark those that the student has finished in this folder."""
    known = progress(Path())
    finished = {name for name in known if is_finished(known[name])}
    steps = [
        {"step": step.name, "summary": step.summary, "finished": step.name in finished} for step in SYLLABUS.values()
    ]
    lines = ["Write your own Raft, step by step:", ""]
    for step in SYLLABUS.values():
        lines.append(f"  {'✓' if step.name in finished else ' '} {step.name:12} {step.summary}")
        if remark := _remark_on_pass(step.name, known.get(step.name, {})):
            lines.append(f"{'':17}{remark}")
    following = next((name for name in SYLLABUS if name not in finished), None)
    milestone = Milestone.__members__.get(str(known.get(NODE.name, {}).get("milestone")))
    if milestone and NODE.name not in finished:
        lines.append(f"{'':17}You are at {title_of(milestone).lower()}.")
        following = NODE.name
    lines.append("")
    if following:
        own_file = own_files(Path()).get(following) if following != NODE.name else None
        code = code_of("check", SYLLABUS[following], str(own_file) if own_file else None, None, None)
        what = "check" if code.path.exists() else "new"
        lines.append(f"Next: {code.line_for(what, SYLLABUS[following])}")
    else:
        lines.append("You have finished all steps. Run your Raft: tf-raft learn run")
    print_result({"steps": steps}, lines, as_json=as_json)
    return ExitCode.OK


def create(step: AnyStep, code: StudentCode, *, as_json: bool) -> int:
    """Create the student's file for a step, and copy their code of earlier steps into it.

    Raises SettingError if the file exists."""
    path = code.path
    student_files = code.earlier_files()
    if step.name not in progress(Path()):
        remember(step, Path(), finished=False)  # The new file must not inherit the pass of a deleted one.
    try:
        start = code.start_of(step)
        _write_new(path, start)
    except FileExistsError:
        raise SettingError(
            f"{path} exists already", remedy=f"tf-raft learn new {step.name} OTHER{path.suffix}"
        ) from None
    except OSError as error:
        raise SettingError(f"{path} cannot be written: {error.strerror or error}") from None
    if step.name == NODE.name:
        remember(step, Path(), milestone=None)
        lines = _introduction_to_node(code, student_files)
    else:
        lines = [f"{path} explains the step. Fill in its functions, then: {code.line_for('check', step)}"]
        for name in continued_by(step.name):
            if name in student_files:
                lines.append(f"Your code of {student_files[name]} is copied into it.")
            else:
                lines.append(f"There is no {name}.py here, so it has empty functions for that step.")
    print_result({"step": step.name, "file": str(path)}, lines, as_json=as_json)
    return ExitCode.OK


def _write_new(path: Path, text: str) -> None:
    """Create a file with all of `text`, or none: after a full disk, the next attempt would find that it exists."""
    path.touch(exist_ok=False)
    try:
        path.write_text(text, encoding="utf-8")
    except OSError:
        path.unlink()
        raise


def _introduction_to_node(code: StudentCode, student_files: Mapping[str, Path]) -> list[str]:
    lines = [f"{code.path} runs already, and has empty functions for five milestones. Read its beginning."]
    earlier = [str(student_files[name]) for name in ("election", "log", "persistence") if name in student_files]
    if earlier:
        lines.append(f"Keep {', '.join(earlier)} at hand: you will adapt those functions, one at a time.")
    lines.append(f"The check says what to write first: {code.line_for('check', NODE)}")
    return lines


def hint(step: AnyStep, *, as_json: bool) -> int:
    """Show the hints so far, and one more. The final step has hints for each milestone, chosen by the last check."""
    if not step.hints:
        raise SettingError("this package was made for a class, and has no hints")
    known = progress(Path()).get(step.name, {})
    milestone = Milestone.__members__.get(str(known.get("milestone")), Milestone.ELECTIONS)
    hints = hints_for(step, milestone)
    is_node = step.name == NODE.name
    counter = f"hints for {milestone.name}" if is_node else "hints"
    shown = min(known.get(counter, 0) + 1, len(hints))
    remember(step, Path(), **{counter: shown})
    lines = [f"{title_of(milestone)}:"] if is_node else []
    for number, text in enumerate(hints[:shown], 1):
        lines += wrap_text(f"{number}. ", text)
    if shown == len(hints):
        scope = " for this milestone" if is_node else ""
        lines.append(f"That was the last hint{scope}. A solution: tf-raft learn answer {step.name}")
    print_result({"hints": hints[:shown], "total": len(hints)}, lines, as_json=as_json)
    return ExitCode.OK


def answer(step: AnyStep, *, as_json: bool) -> int:
    """Show a solution."""
    if not step.answer:
        raise SettingError("this package was made for a class, and has no solutions")
    print_result({"step": step.name, "answer": step.answer}, step.answer.splitlines(), as_json=as_json)
    return ExitCode.OK
