"""Checks files as students could have written them."""

import ast
import re
from difflib import SequenceMatcher
from functools import cache
from pathlib import Path

from tests.learn.course.mistakes import MISTAKES
from tfraft.learn.course.steps.check import Report, check, explanation
from tfraft.learn.course.steps.order import STEPS


@cache
def answer(step):
    return STEPS[step].answer


def correct_files(step):
    """Correct solutions of a step in different styles, by name."""
    files = sorted(Path(__file__).with_name("correct").glob(f"{step}_*.py"))
    return {"answer": STEPS[step].answer_file} | {path.stem.removeprefix(f"{step}_"): path for path in files}


def changed(step, before, after):
    """The solution of a step with one mistake."""
    assert answer(step).count(before) == 1, f"{before!r} is in the solution {answer(step).count(before)} times"
    return answer(step).replace(before, after)


def with_functions(step, *names):
    """The starter of a step, in which only these functions and their helpers are written."""
    unwritten = set(STEPS[step].world.functions) - set(names)
    functions = [node for node in ast.parse(answer(step)).body[1:] if node.name not in unwritten]
    return "\n\n".join((STEPS[step].start, *map(ast.unparse, functions)))


def checked(tmp_path, step, code, seeds=30) -> Report:
    path = tmp_path / f"{step}.py"
    path.write_text(code, encoding="utf-8")
    return check(STEPS[step], path, seeds)


def explained(tmp_path, step, report):
    return explanation(report.failure, tmp_path / f"{step}.py")


def line_of(tmp_path, step, report):
    """The line of code that the explanation refers to."""
    return re.search(r"^Line \d+: *(.*)", "\n".join(explained(tmp_path, step, report)), re.MULTILINE)[1]


def with_mistake(step, name):
    """The code with a mistake of `MISTAKES`, and the lines in which it differs: none if something is missing."""
    *original, before, after = MISTAKES[step][name]
    code = correct_files(step)[original[0] if original else "answer"].read_text(encoding="utf-8")
    assert code.count(before) == 1, f"{before!r} is in the solution {code.count(before)} times"
    wrong = code.replace(before, after)
    old, new = code.split("\n"), wrong.split("\n")
    if len(old) == len(new):
        return wrong, [number for number, line in enumerate(new, 1) if line != old[number - 1]]
    opcodes = SequenceMatcher(None, old, new, autojunk=False).get_opcodes()
    return wrong, [line + 1 for kind, _, _, first, end in opcodes if kind != "equal" for line in range(first, end)]
