"""The output of `make test`: little while it runs, and then the counts of the tests by subject."""

from collections import Counter

import pytest

SUBJECTS = {
    "the rules of the dissertation": ("paper",),
    "the Raft core, its histories, and random inputs": ("core", "safety", "scenarios", "properties", "trace"),
    "the key-value store and its commands": ("store", "whole/differential"),
    "networks and storage": ("adapters", "testing/contracts"),
    "nodes, servers and clusters": ("node", "server", "clusters", "whole/upgrade"),
    "Python and Redis clients, and replicated objects": ("client", "resp", "objects", "embedded"),
    "the simulator, the course and the tools for operators": ("testing", "learn", "tools"),
    "from end to end: tf-raft start, with a killed leader": ("whole/systems/test_start.py",),
    "the command line and its prompt": ("cli", "whole/e2e"),
}
"""The paths in `tests/` for each subject."""
REST = "the manual, the examples, and the rest"
OUTCOMES = ("failed", "error", "skipped", "xfailed")
TESTS_PER_DOT = 50


def subject_of(test):
    path = test.partition("::")[0].removeprefix("tests/")
    for subject, paths in SUBJECTS.items():
        if any(f"{path}/".startswith(f"{start}/") for start in paths):
            return subject
    return REST


def rows_of(reports_by_outcome):
    """A row for each subject that has tests."""
    counts = {subject: Counter() for subject in (*SUBJECTS, REST)}
    for outcome in ("passed", *OUTCOMES):
        for report in reports_by_outcome.get(outcome, ()):
            counts[subject_of(report.nodeid)][outcome] += 1
    for subject, count in counts.items():
        if count:
            others = "".join(f"; {count[outcome]} {outcome}" for outcome in OUTCOMES if count[outcome])
            yield f"{count['passed']:5} passed: {subject}{others}"


class Summary:
    """A plugin for pytest."""

    def __init__(self):
        self._passed = 0

    @pytest.hookimpl(wrapper=True)
    def pytest_report_teststatus(self):
        outcome, letter, word = yield
        if outcome == "passed":
            if self._passed % TESTS_PER_DOT:
                letter = ""
            self._passed += 1
        return outcome, letter, word

    def pytest_terminal_summary(self, terminalreporter):
        for row in rows_of(terminalreporter.stats):
            terminalreporter.line(row)
