"""The package for a class has the whole course, but no solutions and no hints."""

import os
import subprocess
import sys

import pytest

from tests.learn.course.classroom.leaks import leaks_in
from tests.learn.course.solutions import answer
from tfraft.learn.course.classroom.starter import copy_package, write_wheel

pytestmark = [pytest.mark.slow, pytest.mark.process]


@pytest.fixture(scope="module")
def wheel(tmp_path_factory):
    return write_wheel(tmp_path_factory.mktemp("dist"))


def test_wheel_has_no_solution_and_no_hint(wheel):
    assert leaks_in(wheel.parent) == []


def test_search_for_leaks_finds_solutions_and_hints(tmp_path):
    copy_package(tmp_path / "tfraft", with_answers=True)
    assert {"tfraft/learn/course/steps/log.py", "tfraft/learn/course/files/log_answer.py"} <= set(leaks_in(tmp_path))


def test_student_can_install_the_wheel_check_a_step_and_run_a_cluster(wheel, tmp_path):
    options = ["--quiet", "--no-deps", "--no-index", "--no-compile", "--target", tmp_path / "lib"]
    subprocess.run([sys.executable, "-m", "pip", "install", *options, wheel], check=True, capture_output=True)

    def learn(*arguments, **given):
        command = [sys.executable, "-P", "-m", "tfraft", "learn", *arguments]
        environ = {**os.environ, "PYTHONPATH": str(tmp_path / "lib")}
        done = subprocess.run(command, cwd=tmp_path, env=environ, capture_output=True, text=True, timeout=120, **given)
        return done.stdout + done.stderr

    assert "has no solutions" in learn("answer", "log")
    assert "has no hints" in learn("hint", "node")
    (tmp_path / "election.py").write_text(answer("election"))
    assert "Step finished" in learn("check", "election", "--seeds", "1")
    assert "a cluster needs your code for log" in learn("run", input="")
    (tmp_path / "log.py").write_text(answer("log"))
    assert learn("run", input="SET a 1\n").startswith("OK\n")
