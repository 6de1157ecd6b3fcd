"""The commands that judge tf-raft's own code refuse to run another copy than that of the user's clone."""

import shutil

import pytest

import tfraft
from tests.support.project import SOURCE
from tests.support.systems import needs_unix
from tfraft.cli.app import run
from tfraft.cli.clones import require_code_of_clone
from tfraft.cli.exit_codes import ExitCode
from tfraft.errors import SettingError


@pytest.fixture
def election(tmp_path, monkeypatch):
    """A file in a clone, which is the current folder."""
    core = tmp_path / "clone" / "src" / "tfraft" / "core"
    core.mkdir(parents=True)
    shutil.copy(SOURCE / "core" / "election.py", core)
    (tmp_path / "clone" / "pyproject.toml").touch()
    monkeypatch.chdir(tmp_path / "clone")
    return core / "election.py"


@pytest.mark.parametrize(
    "command",
    [
        "simulate --seed 1 --minutes 0.01",
        "simulate --replay seed-1.json",
        "museum run reads-ask-nobody --script",
        pytest.param("chaos --minutes 0.01", marks=needs_unix("tf-raft chaos")),
    ],
)
def test_verdict_on_a_copy_that_lacks_an_edit_is_refused_with_the_remedy(election, command, capsys):
    election.write_text("edited = True", encoding="utf-8")
    assert run(command.split()) == ExitCode.USAGE
    assert "pip install -e" in capsys.readouterr().err


def test_edit_is_found_from_a_folder_of_the_clone(election, monkeypatch):
    election.write_text("edited = True", encoding="utf-8")
    monkeypatch.chdir(election.parent)
    with pytest.raises(SettingError, match=r"election\.py"):
        require_code_of_clone()


def test_copy_in_the_environment_of_a_clone_is_refused_from_any_folder(election, tmp_path, monkeypatch):
    monkeypatch.setattr(tfraft, "__file__", str(tmp_path / "clone" / ".venv" / "tfraft" / "__init__.py"))
    monkeypatch.chdir(tmp_path)
    with pytest.raises(SettingError, match=r"election\.py"):
        require_code_of_clone()


def test_copy_of_an_unchanged_clone_is_accepted(election):
    election.write_bytes(b"\r\n".join(election.read_bytes().splitlines()))
    election.with_name(".#election.py").touch()
    assert run(["museum", "run", "reads-ask-nobody", "--script"]) != ExitCode.USAGE
