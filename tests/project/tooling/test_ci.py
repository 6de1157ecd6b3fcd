"""`.ci/run` fails if any of its parts does, and ends with the commands that repeat the failures."""

import os
import shutil
import subprocess
import sys

import pytest

from tests.project.tooling.test_makefile import write_program
from tests.support.project import ROOT

pytestmark = pytest.mark.process

TARGETS = ["test", "lint", "types", "layers", "test ARGS=-mci"]
TESTS = """
import pytest

@pytest.mark.parametrize("text", ["right", "it's $wrong"])
def test_text(text):
    assert text == "right"
"""


def shell(folder, command):
    environ = {**os.environ, "PATH": f"{folder}:{os.environ['PATH']}", "PYTHONPATH": str(ROOT)}
    done = subprocess.run(["sh", "-c", command], cwd=folder, env=environ, capture_output=True, text=True, timeout=120)
    return done.returncode, done.stdout.splitlines()


def run_ci(folder, make):
    """Run a copy of the script with this shell command as make, and without installing anything."""
    write_program(folder / "make", f"#!/bin/sh\n{make}\n")
    write_program(folder / ".ci" / "install", "#!/bin/sh\n")
    shutil.copy(ROOT / ".ci" / "run", folder / ".ci")
    return shell(folder, ".ci/run")


def test_ci_passes_if_all_targets_do(tmp_path):
    assert run_ci(tmp_path, "echo $*") == (0, TARGETS)


@pytest.mark.parametrize("target", TARGETS)
def test_ci_fails_with_the_output_of_a_target_that_fails(tmp_path, target):
    make = f'echo $*; [ "$*" != "{target}" ]'
    assert run_ci(tmp_path, make) == (
        1,
        [*TARGETS, "", "FAILED", f"repeat: make {target}"],
    )


def test_last_line_of_ci_repeats_only_the_failed_test(tmp_path):
    shutil.copy(ROOT / "tests" / "conftest.py", tmp_path)
    (tmp_path / "test_text.py").write_text(TESTS)
    _, lines = run_ci(tmp_path, f"[ $1 != test ] || '{sys.executable}' -m pytest")
    _, repeated = shell(tmp_path, lines[-1].removeprefix("repeat: "))
    assert " 1 failed in " in repeated[-1]
