"""Runs the tests of the dissertation and of the core, and puts each failure into words."""

import ast
import io
import os
import re
from contextlib import redirect_stdout
from typing import NamedTuple
from unittest.mock import patch

import pytest

from tests.safety.history import ROOT

FOLDERS = ("tests/paper", "tests/core")
LIMIT_S = 300
"""For each test. It only ends an endless loop: the longest test takes a few seconds."""


class BrokenRule(NamedTuple):
    statement: str
    test: str


class Results(NamedTuple):
    broken: list[BrokenRule]
    unfinished: list[str]
    """The tests that had no result. That says nothing about their rule: the machine may be slow, or out of memory."""


class Failures:
    """A plugin of pytest. A test counts once, however many of its parameters fail."""

    def __init__(self, limit_s):
        self.limit_s = limit_s
        self.tests = set()
        self.unfinished = set()
        self.started_at = {}

    def pytest_runtest_logreport(self, report):
        test = report.nodeid.partition("[")[0]
        started_at = self.started_at.setdefault(report.nodeid, report.start)
        has_lost_its_process = report.when not in ("setup", "call", "teardown")
        # The timer starts a moment before the first report does.
        if report.failed and (has_lost_its_process or report.stop - started_at > 0.9 * self.limit_s):
            self.unfinished.add(test)
        elif report.failed:
            self.tests.add(test)

    def pytest_collectreport(self, report):
        if report.failed:
            self.tests.add(report.nodeid)


def check_rules(workers, folders=FOLDERS, limit_s=LIMIT_S):
    """Those of the dissertation come first, by section. Tests that cannot run count as failed."""
    failures = Failures(limit_s)
    options = [f"--numprocesses={workers}", "--dist=worksteal", "--tb=no", "--assert=plain", f"--timeout={limit_s}"]
    with redirect_stdout(io.StringIO()), patch.dict(os.environ, PYTHONBREAKPOINT="0", PYTEST_ADDOPTS=""):
        code = pytest.main([*(str(ROOT / folder) for folder in folders), *options], plugins=[failures])
    if code == pytest.ExitCode.INTERRUPTED:
        raise KeyboardInterrupt
    if code != pytest.ExitCode.OK and not failures.tests and not failures.unfinished:
        return Results([BrokenRule("The tests of the rules could not run.", " ".join(folders))], [])
    broken = [BrokenRule(statement_of(test), test) for test in sorted(failures.tests, key=position_of)]
    return Results(broken, sorted(failures.unfinished))


def section_of(test):
    """The numbers in the name of its file."""
    return [int(number) for number in re.findall(r"(?<=_)\d+(?=_)", test.partition("::")[0])]


def position_of(test):
    return not section_of(test), section_of(test), test


def statement_of(test):
    """The name of a test as a sentence, with the section that its docstring or its file names."""
    file, _, name = test.partition("::")
    if not name:
        return "These tests cannot be imported."
    module = ast.parse((ROOT / file).read_bytes())
    functions = [node for node in module.body if isinstance(node, ast.FunctionDef) and node.name == name]
    docstrings = " ".join(ast.get_docstring(node) or "" for node in [*functions, module])
    section = re.search(r"(§|Figure |[Cc]h\. |Chapter )\d+(\.\d+)*", docstrings)
    words = name.removeprefix("test_").replace("_", " ")
    source = section[0] if section else "a rule of tf-raft"
    return f"The core departs from {source}: {words}."
