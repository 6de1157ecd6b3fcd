"""`--resume` skips only what has passed on this commit."""

import os
import subprocess
import sys

import pytest

from tests.support.project import ROOT

pytestmark = pytest.mark.slow

CONFTEST = """
from tests.support.resume import Resume

def pytest_configure(config):
    config.pluginmanager.register(Resume(config))
"""
TESTS = """
import pytest

@pytest.fixture
def broken_teardown():
    yield
    raise OSError

def test_passes(): pass
def test_fails(): assert False
def test_fails_at_teardown(broken_teardown): pass
"""


def commit(project):
    for words in ["init"], ["add", "."], ["commit", "--allow-empty", "-m", "a change"]:
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test", *words], cwd=project, check=True)


def summary(project, *options):
    environ = {**os.environ, "PYTHONPATH": str(ROOT)}
    command = [sys.executable, "-m", "pytest", "-q", *options]
    done = subprocess.run(command, cwd=project, env=environ, capture_output=True, text=True)
    return (done.stdout or done.stderr).strip().splitlines()[-1].split(" in ")[0]


@pytest.fixture
def project(tmp_path):
    (tmp_path / "conftest.py").write_text(CONFTEST)
    (tmp_path / "test_it.py").write_text(TESTS)
    (tmp_path / ".gitignore").write_text("build\n__pycache__\n.hypothesis\n")
    commit(tmp_path)
    return tmp_path


@pytest.mark.parametrize("workers", ["-n0", "-n2"])
def test_second_run_repeats_all_that_has_not_passed(project, workers):
    summary(project, workers)
    assert summary(project, workers) == "1 failed, 1 passed, 1 skipped, 1 error"


def test_new_commit_repeats_everything(project):
    summary(project)
    commit(project)
    assert summary(project) == "1 failed, 2 passed, 1 error"


def test_uncommitted_changes_are_refused(project):
    (project / "new.py").touch()
    assert "uncommitted changes" in summary(project)
