"""With `--resume`, a run leaves out the tests that earlier such runs have passed on this commit.

So a long check can be interrupted, and continued later. Do not edit the clone meanwhile.
"""

import subprocess
import sys
from hashlib import sha256

import pytest


def file_for(config):
    """The list of passed tests for this commit, this Python with its packages, and this number of examples."""

    def git(*words):
        return subprocess.check_output(["git", *words], cwd=config.rootpath, text=True).strip()

    if git("status", "--porcelain"):
        raise pytest.UsageError("--resume checks a commit, but there are uncommitted changes")
    surroundings = sha256(repr((sys.prefix, sys.version, config.getoption("hypothesis_profile"))).encode())
    path = config.rootpath / "build" / "passed" / f"{git('rev-parse', 'HEAD')}-{surroundings.hexdigest()[:8]}"
    path.parent.mkdir(parents=True, exist_ok=True)
    with path.open("a") as file:
        file.write(" \n")  # Ends a line that was cut off, so that it names no test.
    return path


class Resume:
    """A plugin for pytest. Only the controller of xdist uses the file, so that all workers collect the same tests."""

    def __init__(self, config):
        self._path = None if hasattr(config, "workerinput") else file_for(config)
        self._earlier = self._path.read_text("utf-8").split("\n") if self._path else config.workerinput["passed"]
        self._not_passed = set()

    @pytest.hookimpl(optionalhook=True)
    def pytest_configure_node(self, node):
        node.workerinput["passed"] = self._earlier

    def pytest_collection_modifyitems(self, items):
        earlier = set(self._earlier)
        for item in items:
            if item.nodeid in earlier:
                item.add_marker(pytest.mark.skip(reason="has passed on this commit"), append=False)

    def pytest_runtest_logreport(self, report):
        if not report.passed:
            self._not_passed.add(report.nodeid)
        elif self._path and report.when == "teardown" and report.nodeid not in self._not_passed:
            with self._path.open("a", encoding="utf-8") as file:
                file.write(f"{report.nodeid}\n")
