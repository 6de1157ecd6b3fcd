"""make.cmd finds a Python, sets up the project once, and passes on arguments and exit codes."""

import os
import runpy
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.project import ROOT
from tests.support.recorder import DEADLINE_S
from tests.support.systems import needs_windows

pytestmark = pytest.mark.process

needs_cmd = needs_windows("cmd")
needs_setup = pytest.mark.skipif(
    Path(sys.prefix) != ROOT / os.environ.get("MAKE_VENV", ".venv"), reason="would set up another virtual environment"
)


@pytest.fixture
def tree(tmp_path):
    """A folder with make.cmd and the files that it reads."""
    tree = tmp_path / "Zoë Müller"
    tree.mkdir()
    for name in ("make.cmd", "make.py", "pyproject.toml", "constraints.txt"):
        shutil.copy(ROOT / name, tree)
    return tree


def make(folder, *words, script=""):
    command = [os.environ["COMSPEC"], "/c", r".\make", *words]
    options = {"capture_output": True, "text": True, "errors": "replace", "timeout": 2 * DEADLINE_S}
    return subprocess.run(command, cwd=folder, input=script, **options)


def stamp_of(tree):
    return runpy.run_path(str(tree / "make.py"))["stamp"]()


def test_batch_file_has_the_line_ends_of_windows():
    lines = (ROOT / "make.cmd").read_bytes().splitlines(keepends=True)
    assert all(line.endswith(b"\r\n") for line in lines)


def test_stamp_stays_the_same_if_a_file_is_only_touched(tree):
    before = stamp_of(tree)
    os.utime(tree / "pyproject.toml", (0, 0))
    assert stamp_of(tree) == before


@pytest.mark.parametrize("name", ["pyproject.toml", "constraints.txt"])
def test_stamp_changes_with_the_dependencies(tree, name):
    before = stamp_of(tree)
    (tree / name).write_text("")
    assert stamp_of(tree) != before


def test_stamp_changes_if_the_folder_is_moved(tree):
    assert stamp_of(tree) != stamp_of(tree.rename(tree.with_name("moved")))


@pytest.mark.parametrize("has_copy", [False, True])
def test_source_comes_before_an_installed_copy(tree, monkeypatch, has_copy):
    monkeypatch.delenv("MAKE_VENV", raising=False)
    monkeypatch.setenv("PYTHONPATH", "other")
    if has_copy:
        (tree / ".venv" / ("Lib" if os.name == "nt" else "lib/python3") / "site-packages/tfraft").mkdir(parents=True)
    folders = runpy.run_path(str(tree / "make.py"))["environment"]()["PYTHONPATH"].split(os.pathsep)
    assert folders == ([str(tree / "src"), "other"] if has_copy or sys.platform == "darwin" else ["other"])


@needs_cmd
def test_unknown_command_is_answered_with_the_known_ones(tree):
    done = make(tree, "chaos")
    assert (done.returncode, r".\make start" in done.stderr) == (2, True)


@needs_cmd
@pytest.mark.parametrize("code", [1, 9009], ids=["too old", "link to the Microsoft Store"])
def test_unsuitable_python_is_reported_on_one_line(tree, monkeypatch, code):
    monkeypatch.delenv("PYTHON", raising=False)
    monkeypatch.setenv("PATH", str(tree))
    for name in ("py.cmd", "python.cmd"):
        (tree / name).write_text(f"@exit /b {code}\n")
    done = make(tree, "start")
    assert (done.returncode, done.stderr.count("\n"), "needs Python 3.14" in done.stderr) == (2, 1, True)


@needs_cmd
@needs_setup
def test_start_passes_on_its_input_and_exit_code_without_another_setup():
    done = make(ROOT, "start", "memory", "5", "--dashboard=off", "--resp-port=off", script="SET a 1\nGET a\nSET a\n")
    assert (done.returncode, done.stdout.split(), "Setting up" in done.stderr) == (4, ["OK", "1"], False)


@needs_cmd
@needs_setup
def test_shell_has_the_command_tf_raft():
    assert "election" in make(ROOT, "shell", script="tf-raft learn\nexit\n").stdout


def test_args_variable_of_the_manual_is_split_into_words():
    split = runpy.run_path(str(ROOT / "make.py"))["without_args_variable"]
    assert split(["test", r"ARGS=tests\paper -k 'a or b'"]) == ["test", r"tests\paper", "-k", "a or b"]


def test_only_markers_and_paths_outside_of_the_pure_tests_need_all_tools():
    needs_all_tools = runpy.run_path(str(ROOT / "make.py"))["needs_all_tools"]
    later = ["-mci", "tests", "tests/support/test_backoff.py::test_a"]
    assert list(filter(needs_all_tools, ["-k", "vote", "./tests/paper", *later])) == later
