"""The lines that are recorded are those that `sys.settrace` reports, which is the oracle."""

import sys
from itertools import groupby
from types import FunctionType

import pytest

from tests.learn.course.solutions import changed, checked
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
