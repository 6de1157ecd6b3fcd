"""The lines that are recorded are those that `sys.settrace` reports, which is the oracle."""

import os
import subprocess
import sys
from itertools import groupby
from types import FunctionType

import pytest

from tests.learn.course.solutions import answer, changed, checked
from tfraft.cli.exit_codes import ExitCode
from tfraft.learn.course.ran_lines import RAN, TooManyLines, watch

CODE = """
def helper(number):
    if number % 2:
        return number
    number += 1

class Log:
    def odd(self):
        for number in range(4):
            if helper(number):
                yield number

def main():
    count = 0
    while count < 3: count += 1
    squares = [number * number for number in Log().odd()]
    for number in squares:
        if number == 1:
            continue
        count += any(
            helper(other)
            for other in range(3)
        )
    return sorted(squares, key=lambda number: -number)

main()
"""


def run(source):
    code = compile(source, "student.py", "exec")
    watch(code)
    with RAN.set(ran := []):
        FunctionType(code, {})()
    return ran


def test_lines_and_their_order_are_those_of_settrace():
    expected = []

    def trace(frame, event, argument):
        if event in ("line", "return"):
            expected.append(frame.f_lineno)
        return trace

    code, before = compile(CODE, "student.py", "exec"), sys.gettrace()
    sys.settrace(trace)
    try:
        FunctionType(code, {})()
    finally:
        sys.settrace(before)
    assert [line for line, _ in groupby(run(CODE))] == [line for line, _ in groupby(expected)]


@pytest.mark.parametrize(
    "source",
    [
        "for number in range(10**5): pass",
        "[number for number in range(10**5)]",
        "for number in range(10**5):\n    try:\n        number += 1\n    except:\n        pass",
    ],
)
def test_long_loop_is_stopped(source):
    with pytest.raises(TooManyLines):
        run(source)


def test_check_installs_no_trace_function(tmp_path):
    code = changed("election", "me.request_votes()", "print(__import__('sys').gettrace())")
    assert checked(tmp_path, "election", code, 0).failure.printed.startswith(f"{sys.gettrace()}\n")


def test_code_that_is_no_longer_watched_is_not_recorded():
    code = compile(CODE, "student.py", "exec")
    watch(code)
    watch(code, is_on=False)
    with RAN.set(ran := []):
        FunctionType(code, {})()
    assert ran == []


def learn_beside_other_tools(tmp_path, tool_ids, code, *words):
    """Run `tf-raft learn` with `code` as the student's file. In each process, other tools have taken these ids."""
    tools = tmp_path / "tools"
    tools.mkdir()
    takes_ids = f"import sys\nfor tool_id in {tool_ids}: sys.monitoring.use_tool_id(tool_id, f'tool{{tool_id}}')"
    (tools / "sitecustomize.py").write_text(takes_ids, encoding="utf-8")
    (tmp_path / "election.py").write_text(code, encoding="utf-8")
    environ = {**os.environ, "PYTHONPATH": str(tools), "XDG_STATE_HOME": str(tmp_path)}
    command = [sys.executable, "-m", "tfraft", "learn", *words]
    return subprocess.run(command, cwd=tmp_path, env=environ, capture_output=True, encoding="utf-8", timeout=60)


@pytest.mark.process
@pytest.mark.parametrize("tool_ids", [[4], [1, 2, 3, 4, 5]], ids=str)
def test_check_counts_lines_if_other_tools_monitor_python(tmp_path, tool_ids):
    code = changed("election", "me.request_votes()", "for _ in range(10**5): pass")
    done = learn_beside_other_tools(tmp_path, tool_ids, code, "check", "election")
    assert (done.returncode, done.stderr) == (ExitCode.VIOLATION, "")
    assert "has run 20,000 lines" in " ".join(done.stdout.split())


@pytest.mark.process
@pytest.mark.parametrize("words", [("check", "election"), ("grade", "election", ".", "--no-sandbox")], ids=" ".join)
def test_no_verdict_is_given_if_other_tools_have_all_ids(tmp_path, words):
    done = learn_beside_other_tools(tmp_path, range(6), answer("election"), *words)
    assert (done.returncode, done.stdout) == (ExitCode.USAGE, "")
    assert "tool0, tool1, tool2, tool3, tool4, tool5" in done.stderr


@pytest.mark.process
def test_action_that_runs_no_code_needs_no_id(tmp_path):
    done = learn_beside_other_tools(tmp_path, range(6), "", "hint", "election")
    assert (done.returncode, done.stderr) == (ExitCode.OK, "")
