"""Mutation testing: introduces one bug at a time into the core or the node, and runs their tests.

    python -m tests.project.mutants                   every change of every module: some 3,000
    python -m tests.project.mutants log reads         the changes of these modules of the core
    python -m tests.project.mutants node              the changes of all modules of the node
    python -m tests.project.mutants node/applying     the changes of one module

Prints each change that no test detects, and exits with 1 if there is one. `harmless.txt` lists changes without a
relevant effect, with reasons.
"""

import os
import signal
import sys
from collections.abc import Iterator
from itertools import zip_longest
from mmap import mmap
from pathlib import Path
from time import monotonic, sleep
from typing import Final

import pytest

from tests.project.mutants.changes import Change, changes_of
from tests.project.mutants.module import ChangedModule
from tfraft.testing.simulator.campaign import default_workers

SOURCE: Final = Path("src/tfraft")
TESTS: Final = {"core": ("tests/paper", "tests/core", "tests/scenarios"), "node": ("tests/node",)}
"""The changed packages, and their tests."""
HARMLESS: Final = Path(__file__).with_name("harmless.txt")
QUIET_OPTIONS: Final = ("-x", "-s", "-qq", "--no-summary", "--tb=no", "-p", "no:cacheprovider", "-p", "no:xdist")
NO_FILES_OPTIONS: Final = ("-o", "tmp_path_retention_policy=failed")
TIMEOUT_FACTOR: Final = 4.0
"""A change may cause an endless loop: it also counts as detected if the tests take this many times longer."""
PARALLEL_RUNS: Final = default_workers()
DETECTIONS: Final = mmap(-1, 10_000)
"""The number of changes detected by each test, in memory shared by all processes."""


class MutationRun:
    """A pytest plugin: after the collection, it runs the tests for each change in a separate process.

    Importing and collecting the tests takes ten times as long as running them."""

    def __init__(self, package: str, modules: list[str]) -> None:
        self._package = package
        self._modules = modules
        self.found = 0

    def pytest_runtestloop(self, session: pytest.Session) -> bool:
        """Test all changes of the modules."""
        harmless = set(HARMLESS.read_text().splitlines())
        DETECTIONS[:] = bytes(len(DETECTIONS))
        # All processes use one directory for their files, which is removed when this one ends.
        session.config._tmp_path_factory.getbasetemp()  # type: ignore[attr-defined]
        limit_s = TIMEOUT_FACTOR * duration_without_change(session, self._package) + 5
        for module in self._modules:
            name = module if self._package == "core" else f"{self._package}/{module}"
            print(f"{name} …", file=sys.stderr)
            for change in surviving_changes(session, self._package, module, limit_s):
                if f"{name}: {change}" not in harmless:
                    self.found += 1
                    print(f"{SOURCE}/{self._package}/{module}.py:{change.number}\n{name}: {change}", flush=True)
        return True


def surviving_changes(session: pytest.Session, package: str, name: str, limit_s: float) -> Iterator[Change]:
    """The changes of a module that no test detects."""
    running: dict[int, tuple[Change, float]] = {}
    module = ChangedModule(f"tfraft.{package}.{name}".replace("/", "."))
    changes = changes_of((SOURCE / package / f"{name}.py").read_text())
    while True:
        while len(running) < PARALLEL_RUNS and (change := next(changes, None)) is not None:
            running[begin_tests(session, package, module, change)] = change, monotonic() + limit_s
        if not running:
            return
        for process, (change, deadline) in list(running.items()):
            if (exit_code := exit_code_of(process, deadline)) is not None:
                del running[process]
                if exit_code == 0:
                    yield change
        sleep(0.001)


def begin_tests(
    session: pytest.Session, package: str, module: ChangedModule | None = None, change: Change | None = None
) -> int:
    """Run the tests with a changed module in a separate process. Returns its process id."""
    process = os.fork()
    if process:
        return process
    nowhere = os.open(os.devnull, os.O_WRONLY)
    os.dup2(nowhere, 1)
    os.dup2(nowhere, 2)
    passed = False
    try:
        if module is None or change is None or module.change_functions(change.program):
            passed = pass_all(session)
        else:
            module.import_changed_module(change.program)
            passed = pytest.main([*QUIET_OPTIONS, *NO_FILES_OPTIONS, *TESTS[package]]) == 0
    finally:
        os._exit(not passed)


def pass_all(session: pytest.Session) -> bool:
    """Whether all tests pass. Stops at the first failure; the tests that have detected the most changes run first."""
    places = sorted(range(len(session.items)), key=lambda place: -DETECTIONS[place])
    for place, following in zip_longest(places, places[1:]):
        next_test = None if following is None else session.items[following]
        session.config.hook.pytest_runtest_protocol(item=session.items[place], nextitem=next_test)
        if session.testsfailed:
            DETECTIONS[place] = min(DETECTIONS[place] + 1, 255)
            return False
    return True


def exit_code_of(process: int, deadline: float) -> int | None:
    """The exit code of the tests, or None while they are running. They are stopped at the deadline."""
    ended, status = os.waitpid(process, os.WNOHANG)
    if not ended and monotonic() > deadline:
        os.kill(process, signal.SIGKILL)
        ended, status = os.waitpid(process, 0)
    return os.waitstatus_to_exitcode(status) if ended else None


def duration_without_change(session: pytest.Session, package: str) -> float:
    """The duration of the tests without a change, in seconds. They must pass."""
    began = monotonic()
    assert os.waitstatus_to_exitcode(os.waitpid(begin_tests(session, package), 0)[1]) == 0, (
        "the tests fail without any change"
    )
    return monotonic() - began


def modules_of(package: str, names: list[str]) -> list[str]:
    """The modules of a package selected by `names`; all if there are no names."""
    paths = (path for path in (SOURCE / package).rglob("*.py") if path.stem != "__init__")
    every = sorted(path.relative_to(SOURCE / package).as_posix().removesuffix(".py") for path in paths)
    if not names or package in names:
        return every
    prefix = "" if package == "core" else f"{package}/"
    return [module for module in every if f"{prefix}{module}" in names]


def main(names: list[str]) -> int:
    """Test all changes of these modules, or of all modules."""
    found = ended = 0
    for package, tests in TESTS.items():
        if modules := modules_of(package, names):
            trials = MutationRun(package, modules)
            ended |= pytest.main([*QUIET_OPTIONS, *NO_FILES_OPTIONS, *tests], plugins=[trials])
            found += trials.found
    print(f"{found} changes that no test detects", file=sys.stderr)
    return int(ended) or min(found, 1)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
