"""Checks files as students could have written them."""

import re
from functools import cache

from tfraft.course.check import Report, check, explanation
from tfraft.course.steps import STEPS


@cache
def answer(step):
    return STEPS[step].answer


def changed(step, before, after):
    """The solution of a step with one mistake."""
    assert answer(step).count(before) == 1, f"{before!r} is in the solution {answer(step).count(before)} times"
    return answer(step).replace(before, after)


def checked(tmp_path, step, code, seeds=30) -> Report:
    path = tmp_path / f"{step}.py"
    path.write_text(code)
    return check(STEPS[step], path, seeds)


def explained(tmp_path, step, report):
    return explanation(report.failure, tmp_path / f"{step}.py")


def line_of(tmp_path, step, report):
    """The line of code that the explanation refers to."""
    return re.sub(r"^Line \d+: *", "", explained(tmp_path, step, report)[-1])
