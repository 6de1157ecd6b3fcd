"""The result of `learn check`, as lines for people and as a value for programs."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

from tfraft.learn.course.steps.check import FailedRun, Report, explanation, wrap_text
from tfraft.learn.course.syllabus import AnyStep, milestones_of

_MAX_PRINTED_LINES = 20


def scene_lines(step: AnyStep, report: Report, *, is_whole: bool = True) -> list[str]:
    """The results of all scenes, or of a single scene unless `is_whole`. A last line has the cost of a write."""
    if report.cannot_run:
        return []
    if report.failure is not None and report.failure.mistake.is_fatal:
        return ["STOPPED  The check could not go on, so the scenes have no result."]
    lines = _all_results(step, report) if is_whole else _results([*report.passed, *report.failed], report)
    if (cost := report.cost) is not None:
        lines.append(f"Cost:   {cost.messages:g} messages and {cost.size_bytes:,} bytes per write, with three servers")
    return lines


def _all_results(step: AnyStep, report: Report) -> list[str]:
    """A line for each milestone and for the random clusters. The first failed milestone is the last, and names a scene.

    A step without milestones lists all its scenes."""
    lines = [] if milestones_of(step) else _results([scene.title for scene in step.scenes], report)
    for number, (name, titles) in enumerate(milestones_of(step).items(), 1):
        passed = sum(title in report.passed for title in titles)
        lines.append(f"Milestone {number}, {name}: {passed} of {len(titles)} scenes pass")
        if failed := [title for title in titles if title not in report.passed]:
            assert report.failure is not None
            title = report.failure.title if report.failure.title in failed else failed[0]
            return [*lines, f"  FAILED  {title}"]
    if report.failure is None:
        lines.append(f"ok      {report.seeds} random clusters")
        if report.searched:
            lines.append(f"ok      {report.searched} runs of the search for failures")
    elif not report.failed:
        lines.append(f"FAILED  {report.failure.title}")
    return lines


def _results(titles: Sequence[str], report: Report) -> list[str]:
    return [f"{'ok    ' if title in report.passed else 'FAILED'}  {title}" for title in titles]


def failure_lines(failure: FailedRun, report: Report, path: Path) -> list[str]:
    """The explanation of a failure, the output of the student's code, and any further violation of safety."""
    lines = explanation(failure, path)
    if report.cannot_run:
        del lines[0]  # The heading names a scene, which has nothing to do with the error.
    if printed := failure.printed.expandtabs(4).splitlines():
        lines += ["", "Your code printed:"]
        if len(printed) > _MAX_PRINTED_LINES:
            lines.append("  …")
        lines += [f"  {line:.150}" for line in printed[-_MAX_PRINTED_LINES:]]
    if (unsafe := report.unsafe_failure) is not None:
        lines += ["", *wrap_text("Unsafe:    ", f"in “{unsafe.title}”, {unsafe.mistake.facts}.")]
    return lines


def result_value(step: AnyStep, report: Report, *, is_whole: bool = True) -> dict[str, Any]:
    """The value for --json. A single scene gives no grade."""
    grade = report.grade if is_whole else None
    listed = report.scored if is_whole else report
    value: dict[str, Any] = {
        "step": step.name,
        "grade": grade,
        "passed": listed.passed,
        "failed": listed.failed,
        "seeds_passed": report.seeds,
        "seeds": report.wanted_seeds,
        "unsafe": report.is_unsafe,
        "mistake": None,
    }
    if milestones := milestones_of(step):
        value["milestones"] = {name: set(titles) <= set(report.passed) for name, titles in milestones.items()}
        cost = report.cost
        value["per_write"] = None if cost is None else {"messages": cost.messages, "bytes": cost.size_bytes}
        value["searched"] = report.searched
        value["not_shown"] = list(report.not_shown)
    if report.failure is not None:
        mistake = report.failure.mistake
        value["mistake"] = {
            "in": report.failure.title,
            "rule": mistake.rule.text,
            "section": mistake.rule.section,
            "facts": mistake.facts,
            "line": mistake.line,
            "function": mistake.function,
            "harm": mistake.harm,
            "symptom": mistake.symptom,
            "advice": mistake.advice,
        }
    return value
