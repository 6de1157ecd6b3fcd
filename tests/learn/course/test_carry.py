"""The file of a later step begins with the student's own code, and with nothing of the solutions."""

import ast

import pytest

from tests.learn.course.solutions import answer, checked
from tfraft.learn.course.steps.order import STEPS
from tfraft.learn.course.steps.persistence import SAVES_TERM
from tfraft.learn.course.syllabus import NODE, SYLLABUS

PERSISTENCE = SYLLABUS["persistence"]


def names_after(code):
    names = {}
    exec(compile(code, "persistence.py", "exec"), names)  # noqa: S102
    return names


@pytest.mark.parametrize("step", STEPS)
def test_starter_has_no_function_of_more_than_one_statement(step):
    functions = [node for node in ast.parse(SYLLABUS[step].start).body if isinstance(node, ast.FunctionDef)]
    assert max(len(function.body) - bool(ast.get_docstring(function)) for function in functions) <= 1


@pytest.mark.ci
def test_carried_code_keeps_its_comments_and_lacks_only_the_saves(tmp_path):
    start = PERSISTENCE.start_with({"election": "# mine\n" + answer("election"), "log": answer("log")})
    assert "# mine\n" in start
    assert "Step 1" not in start
    assert checked(tmp_path, "persistence", start, 0).failure.mistake.rule == SAVES_TERM


def test_names_that_both_files_define_keep_their_meanings():
    code = 'N = {}\ndef helper():\n    return f"helper {{N}}", "ä", N\ndef {}():\n    return helper()\n'
    names = names_after(PERSISTENCE.start_with({"election": code.format(1, "a"), "log": code.format(2, "b")}))
    assert (names["a"](), names["b"]()) == (("helper 1", "ä", 1), ("helper 2", "ä", 2))


def test_imports_from_the_future_move_to_the_beginning():
    code = '"""Mine."""\nfrom __future__ import annotations\nx: Unknown = 1\n'
    assert names_after(PERSISTENCE.start_with({"log": code}))["x"] == 1


def test_code_with_a_syntax_error_is_carried_as_it_is():
    assert "def on_election_timeout(me:\n" in PERSISTENCE.start_with({"election": "def on_election_timeout(me:\n"})


def test_final_step_carries_no_code_that_cannot_run_there():
    assert NODE.start_with({step: answer(step) for step in STEPS}) == NODE.new_part
