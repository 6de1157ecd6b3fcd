"""`tf-raft learn` keeps the progress of each folder, and shows only the error of a file that cannot run."""

import json
import os
from pathlib import Path

import pytest

from tests.course.final.nodes import needs_node
from tfraft.cli.app import run
from tfraft.cli.commands.learn_actions.progress import remember
from tfraft.cli.state_files import state_dir
from tfraft.course.steps import STEPS


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture(params=["this release", "an earlier release"])
def passed_file(request):
    path = Path("election.py").absolute()
    path.touch()
    known = {"finished": True, "file": str(path)}
    remember(STEPS["election"], Path(), **known)
    if request.param == "an earlier release":
        (state_dir(os.environ) / "learn.json").write_text(json.dumps({"election": known, "node": {"finished": True}}))
    return path


def learn(capsys, *arguments):
    run(["learn", *arguments])
    return capsys.readouterr().out


def test_step_is_ticked_in_its_folder(passed_file, capsys):
    assert "✓ election" in learn(capsys)


def test_no_step_is_ticked_in_an_empty_folder(passed_file, capsys, monkeypatch):
    Path("empty").mkdir()
    monkeypatch.chdir("empty")
    assert "✓" not in learn(capsys)


def test_step_that_is_begun_again_is_not_ticked(passed_file, capsys):
    passed_file.unlink()
    learn(capsys, "new", "election")
    assert "✓" not in learn(capsys)


def test_next_command_for_an_existing_file_is_its_check(capsys):
    learn(capsys, "new", "election")
    assert learn(capsys).endswith("Next: tf-raft learn check election\n")


@pytest.mark.slow
@pytest.mark.process
@pytest.mark.parametrize(
    ("file", "code"),
    [
        ("election.py", "\tx = 1"),
        ("log.py", "import missing"),
        ("membership.py", "x = 1"),
        ("node.py", "\tx = 1"),
        pytest.param("node.js", "}", marks=needs_node),
    ],
)
def test_code_that_cannot_run_gets_only_its_error(capsys, file, code):
    Path(file).write_text(code)
    assert learn(capsys, "check", Path(file).stem, file).startswith("Your code: ")
