"""The first steps of a student, with real processes, in a folder with an unusual name."""

import json
import subprocess
import sys
import zipfile

import pytest

from tests.support.systems import needs_windows
from tfraft.learn.course.syllabus import SYLLABUS

pytestmark = pytest.mark.process


@pytest.fixture
def folder(tmp_path):
    """A student's folder, with a name that no code page has."""
    (tmp_path / "Zoë 学").mkdir()
    return tmp_path / "Zoë 学"


@pytest.fixture
def python(folder):
    def run(*args):
        command = [sys.executable, *args]
        return subprocess.run(command, cwd=folder, input="", capture_output=True, encoding="utf-8", timeout=240)

    return run


@pytest.fixture
def learn(python):
    return lambda *args: python("-m", "tfraft", "learn", *args)


@pytest.mark.parametrize("step", SYLLABUS)
def test_printed_solution_passes_its_check(learn, folder, step):
    (folder / f"{step}.py").write_text(learn("answer", step).stdout, encoding="utf-8", newline="\r\n")
    done = learn("check", step, "--seeds", "1")
    errors = [line for line in done.stderr.splitlines() if not line.startswith("All scenes pass. Search")]
    assert (done.returncode, errors) == (0, []), done.stdout


def test_finished_step_is_remembered(learn, folder):
    (folder / "election.py").write_text(SYLLABUS["election"].answer, encoding="utf-8")
    learn("check", "election", "--seeds", "1")
    assert "✓ election" in learn().stdout


@needs_windows("LOCALAPPDATA")
def test_progress_is_kept_in_the_folder_for_application_data(learn, folder, monkeypatch):
    monkeypatch.delenv("XDG_STATE_HOME")
    monkeypatch.setenv("LOCALAPPDATA", str(folder / "AppData"))
    (folder / "election.py").write_text(SYLLABUS["election"].answer, encoding="utf-8")
    learn("check", "election", "--seeds", "1")
    assert (folder / "AppData" / "tf-raft" / "learn.json").exists()


def test_mistake_in_a_new_file_is_explained_with_a_trace(learn, folder):
    assert learn("new", "election").returncode == 0
    done = learn("check", "election", "--trace", "bug.trace")
    assert (done.returncode, done.stderr, "FAILED" in done.stdout) == (6, "", True)
    assert all(map(json.loads, (folder / "bug.trace").read_text(encoding="utf-8").splitlines()))


def test_next_step_continues_with_the_code_of_earlier_ones(learn, folder):
    code = SYLLABUS["election"].answer.replace(
        "def on_election_timeout(", "def mine():\n    return '→'\n\n\ndef on_election_timeout("
    )
    (folder / "election.py").write_text(code, encoding="utf-8-sig", newline="\r\n")
    assert learn("new", "persistence").returncode == 0
    written = (folder / "persistence.py").read_bytes()
    assert ("return '→'".encode() in written, b"\r\r" in written) == (True, False)


def test_hint_is_shown(learn):
    assert learn("hint", "log").stdout.startswith("1. ")


def test_package_for_a_class_is_written(learn, folder):
    assert learn("package").returncode == 0
    with zipfile.ZipFile(next(folder.glob("*.whl"))) as wheel:
        assert "tfraft/learn/course/steps/election.py" in wheel.namelist()


def test_help_lists_the_commands(python):
    assert "Write your own Raft, step by step." in python("-m", "tfraft", "--help").stdout


def test_each_public_name_can_be_imported(python):
    done = python("-c", "from tfraft import *")
    assert (done.returncode, done.stderr) == (0, "")
