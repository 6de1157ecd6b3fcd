"""What `tf-raft learn` does with a step of the course, and what it remembers: finished steps, and shown hints."""

import json
import os
from pathlib import Path
from typing import Any

from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.output.results import print_result
from tfraft.cli.state_files import state_dir
from tfraft.course.check import Report, explanation, wrapped
from tfraft.course.check_process import check_apart
from tfraft.course.steps import STEPS, CourseStep
from tfraft.errors import SettingError

_MAX_PRINTED_LINES = 20


def show_all(*, as_json: bool) -> int:
    """List the steps, and which are finished."""
    finished = {name for name, known in _progress().items() if known.get("finished")}
    steps = [{"step": step.name, "summary": step.summary, "finished": step.name in finished} for step in STEPS.values()]
    lines = ["Write your own Raft, step by step:", ""]
    lines += [f"  {'✓' if step.name in finished else ' '} {step.name:12} {step.summary}" for step in STEPS.values()]
    following = next((name for name in STEPS if name not in finished), None)
    lines += [
        "",
        f"Next: tf-raft learn new {following}"
        if following
        else "You have finished all steps. Run your Raft: tf-raft learn run",
    ]
    print_result({"steps": steps}, lines, as_json=as_json)
    return ExitCode.OK


def create(step: CourseStep, path: Path, *, as_json: bool) -> int:
    """Create the student's file. Raises SettingError if it exists."""
    try:
        with path.open("x", encoding="utf-8") as file:
            file.write(step.start)
    except FileExistsError:
        raise SettingError(f"{path} exists already   (tf-raft learn new {step.name} OTHER.py)") from None
    except OSError as error:
        raise SettingError(f"{path} cannot be written: {error.strerror or error}") from None
    lines = [f"{path} explains the step. Fill in its functions, then: {_command('check', step, path)}"]
    print_result({"step": step.name, "file": str(path)}, lines, as_json=as_json)
    return ExitCode.OK


def hint(step: CourseStep, *, as_json: bool) -> int:
    """Show the hints so far, and one more."""
    shown = min(_progress().get(step.name, {}).get("hints", 0) + 1, len(step.hints))
    _remember(step, "hints", shown)
    lines = [line for number, text in enumerate(step.hints[:shown], 1) for line in wrapped(f"{number}. ", text)]
    are_all = shown == len(step.hints)
    lines.append(f"That was the last hint. A solution: tf-raft learn answer {step.name}" if are_all else "")
    print_result(
        {"hints": step.hints[:shown], "total": len(step.hints)}, [line for line in lines if line], as_json=as_json
    )
    return ExitCode.OK


def answer(step: CourseStep, *, as_json: bool) -> int:
    """Show a solution."""
    print_result({"step": step.name, "answer": step.answer}, step.answer.splitlines(), as_json=as_json)
    return ExitCode.OK


def check(step: CourseStep, path: Path, seeds: int, trace: Path | None, *, as_json: bool) -> int:
    """Check the student's file, and explain the first mistake."""
    if not path.is_file():
        raise SettingError(f"{path} does not exist   ({_command('new', step, path)})")
    report = check_apart(step, path, seeds)
    lines = [f"{'ok    ' if scene.title in report.passed else 'FAILED'}  {scene.title}" for scene in step.scenes]
    if report.failure is None:
        _remember(step, "finished", True)
        lines += [f"ok      {report.seeds} random clusters", "", _praise(step)]
    else:
        if not report.failed:
            lines.append(f"FAILED  {report.failure.title}")
        lines += ["", *explanation(report.failure, path), *_printed(report.failure.printed)]
        if trace is not None:
            _write(trace, report.failure.trace)
            lines += ["", f"Step by step: tf-raft replay {trace}"]
    print_result(_grade(step, report), lines, as_json=as_json, ok=report.failure is None)
    return ExitCode.OK if report.failure is None else ExitCode.VIOLATION


def _grade(step: CourseStep, report: Report) -> dict[str, Any]:
    value: dict[str, Any] = {"step": step.name, "grade": report.grade, "passed": report.passed, "failed": report.failed}
    value |= {"seeds_passed": report.seeds, "seeds": report.wanted_seeds, "mistake": None}
    if report.failure is not None:
        mistake = report.failure.mistake
        value["mistake"] = {
            "in": report.failure.title,
            "rule": mistake.rule.text,
            "section": mistake.rule.section,
            "facts": mistake.facts,
            "line": mistake.line,
        }
    return value


def _praise(step: CourseStep) -> str:
    names = list(STEPS)
    following = names[names.index(step.name) + 1 :]
    return (
        f"Step finished. Next: tf-raft learn new {following[0]}"
        if following
        else "Step finished. This was the last one. Run your Raft: tf-raft learn run"
    )


def _printed(text: str) -> list[str]:
    """What the student's code printed in the run that is explained."""
    lines = text.splitlines()
    if not lines:
        return []
    cut = ["  …"] if len(lines) > _MAX_PRINTED_LINES else []
    return ["", "Your code printed:", *cut, *(f"  {line:.150}" for line in lines[-_MAX_PRINTED_LINES:])]


def _command(what: str, step: CourseStep, path: Path) -> str:
    file = "" if path == Path(f"{step.name}.py") else f" {path}"
    return f"tf-raft learn {what} {step.name}{file}"


def _write(path: Path, text: str) -> None:
    try:
        path.write_text(text, encoding="utf-8")
    except OSError as error:
        raise SettingError(f"{path} cannot be written: {error.strerror or error}") from None


# --- Progress, in a file that may be lost ---


def _file() -> Path:
    return state_dir(os.environ) / "learn.json"


def _progress() -> dict[str, dict[str, Any]]:
    try:
        progress = json.loads(_file().read_text(encoding="utf-8"))
        return {name: known for name, known in progress.items() if isinstance(known, dict)}
    except (OSError, ValueError, AttributeError):
        return {}


def _remember(step: CourseStep, name: str, value: Any) -> None:
    progress = _progress()
    progress.setdefault(step.name, {})[name] = value
    try:
        _file().parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        _file().write_text(json.dumps(progress), encoding="utf-8")
    except OSError:
        pass  # The course works without it.
