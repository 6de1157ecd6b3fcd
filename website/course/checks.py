"""Checks a student's file in a browser's tab. `page/worker.js` calls `check` in Python compiled to WebAssembly."""

import json
import sys
from collections.abc import Callable
from functools import partial
from itertools import count
from pathlib import Path
from types import CodeType
from typing import Any

import msgspec

from tfraft.learn.course.carry import carry_code_over
from tfraft.learn.course.guidance import guidance_for, without_later_faults
from tfraft.learn.course.steps.check import Report, explanation
from tfraft.learn.course.syllabus import AnyStep, check_step, seeds_of, step_named
from tfraft.learn.course.tried import meaning_of_a_pass

Send = Callable[..., None]
"""Sends a message to the page: its kind, and values that JavaScript has, too."""

_TOOL = 3
"""A number for `sys.monitoring` that Python leaves free."""
_NO_WRAPPING = 10_000
_MAX_LINES = 200_000
"""Maximum number of lines that are sent. The page waits as long as they arrive, which would be for ever in a loop."""


def check(name: str, code: str, traced_run: int, starter: str, send: Send) -> None:
    """Check the code of a step, and send `run`, `result`, `progress` and at last `report`. It has begun as `starter`.

    An `early report` is the one to show if the check then runs out of time.
    In the run with the number `traced_run`, every line of the code is sent before it runs, as `line`."""
    path = Path("/course") / f"{name}.py"
    path.parent.mkdir(exist_ok=True)
    path.write_text(code, encoding="utf-8")
    runs = 0

    def before_run() -> None:
        nonlocal runs
        runs += 1
        send("run", runs)
        if runs == traced_run:
            _trace_lines(str(path), send)
        elif traced_run and runs == traced_run + 1:
            sys.monitoring.set_events(_TOOL, 0)

    step = step_named(name)
    on_result = partial(send, "result")
    describe = partial(_described, step, path, code, starter)
    report = check_step(
        step,
        path,
        seeds_of(step),
        before_run,
        on_result,
        on_progress=partial(send, "progress"),
        on_failure=lambda early: send("early report", describe(early)),
    )
    send("report", describe(report))


def _described(step: AnyStep, path: Path, code: str, starter: str, report: Report) -> str:
    told: dict[str, Any] = {"passed": report.failure is None}
    if report.failure is None:
        told["meaning"] = meaning_of_a_pass(step, report, _NO_WRAPPING, has_options=False)
    guidance = guidance_for(step, report, code, starter, _NO_WRAPPING)
    report = without_later_faults(report, guidance)
    if guidance is not None:
        told["task"] = guidance.lines
        told["milestone"] = guidance.milestone.name.lower() if guidance.milestone else None
    if report.failure is not None and (guidance is None or guidance.is_begun):
        told["title"] = report.failure.title
        told["line"] = report.failure.mistake.line
        told["explanation"] = explanation(report.failure, path, _NO_WRAPPING)
        if report.cannot_run:
            told["cannotRun"] = True
            del told["explanation"][0]
        else:
            told["trace"] = report.failure.trace
        if (unsafe := report.unsafe_failure) is not None:
            told["explanation"].append(f"Unsafe:    in “{unsafe.title}”, {unsafe.mistake.facts}.")
        told["printed"] = report.failure.printed
    return msgspec.json.encode(told).decode()


def start(name: str, codes: str, new_parts: str, send: Send) -> None:
    """Send the code with which a step begins, as `start`. The arguments are JSON objects with code for each step."""
    parts = json.loads(new_parts)
    send("start", name, carry_code_over(name, parts[name], json.loads(codes), parts))


def _trace_lines(path: str, send: Send) -> None:
    lines = count()

    def on_line(code: CodeType, line: int) -> object:
        if code.co_filename != path or next(lines) > _MAX_LINES:
            return sys.monitoring.DISABLE
        send("line", line)
        return None

    if sys.monitoring.get_tool(_TOOL) is None:
        sys.monitoring.use_tool_id(_TOOL, "tf-raft learn")
    sys.monitoring.restart_events()
    sys.monitoring.register_callback(_TOOL, sys.monitoring.events.LINE, on_line)
    sys.monitoring.set_events(_TOOL, sys.monitoring.events.LINE)
