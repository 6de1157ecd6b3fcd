"""`tf-raft learn` keeps the progress of each folder, and shows only the error of a file that cannot run."""

import json
import os
from pathlib import Path

import pytest

from tests.learn.course.final.nodes import needs_node
from tfraft.cli.app import run
from tfraft.cli.commands.learn_actions import check
from tfraft.cli.commands.learn_actions.progress import fingerprint_of, remember
from tfraft.cli.commands.learn_actions.student_code import code_of
from tfraft.cli.state_files import state_dir
from tfraft.learn.course.steps.order import STEPS
from tfraft.learn.course.syllabus import NODE


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture(params=["this release", "an earlier release"])
def passed_file(request):
    path = Path("election.py").absolute()
    path.touch()
    known = {"finished": True, "file": str(path)}
    remember(STEPS["election"], Path(), **known, code=fingerprint_of([path]))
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


def edit(path, text):
    """Write a file, with a time that is later than that of the progress on any file system."""
    later = path.stat().st_mtime + 100
    path.write_text(text)
    os.utime(path, (later, later))


def test_step_whose_file_has_changed_is_not_ticked(passed_file, capsys):
    edit(passed_file, "wrong")
    learn(capsys, "hint", "election")  # It writes the progress again.
    shown = learn(capsys)
    assert ("✓" in shown, "changed since it passed." in shown) == (False, True)


def test_file_that_is_newer_than_a_pass_without_a_hash_is_not_called_changed(passed_file, capsys):
    edit(passed_file, "")
    assert "has changed" not in learn(capsys)


def test_step_is_ticked_again_when_the_change_is_undone(passed_file, capsys):
    learn(capsys, "hint", "election")
    edit(passed_file, "wrong")
    learn(capsys, "hint", "election")
    edit(passed_file, "")
    assert "✓ election" in learn(capsys)


def test_list_names_the_file_that_has_passed_if_the_default_one_has_not(capsys):
    learn(capsys, "new", "election")
    path = Path("other.py").absolute()
    path.touch()
    remember(STEPS["election"], Path(), finished=True, file=str(path), code=fingerprint_of([path]))
    assert "What has passed is other.py, not election.py." in learn(capsys)


def test_list_names_a_file_of_the_same_name_in_another_folder(capsys):
    learn(capsys, "new", "election")
    path = Path("ref", "election.py").absolute()
    path.parent.mkdir()
    path.touch()
    remember(STEPS["election"], Path(), finished=True, file=str(path), code=fingerprint_of([path]))
    assert f"What has passed is {Path('ref', 'election.py')}, not election.py." in learn(capsys)


def test_pass_of_a_file_in_another_folder_does_not_replace_the_own_one(passed_file, capsys):
    other = Path("ref", "election.py")
    other.parent.mkdir()
    other.touch()
    code = code_of("check", STEPS["election"], str(other), None, None)
    check._remember_verdict(STEPS["election"], code, fingerprint_of([other]), has_passed=True)
    other.unlink()
    assert "✓ election" in learn(capsys)


def test_pass_of_a_program_with_unknown_files_says_so(capsys):
    remember(NODE, Path(), finished=True, file="", code={})
    assert "Its files are unknown" in learn(capsys)


def test_node_that_is_begun_again_has_no_milestone(capsys):
    remember(NODE, Path(), milestone="LOG")
    learn(capsys, "new", "node")
    assert "You are at" not in learn(capsys)


def test_built_file_and_notes_are_no_sources_of_a_command():
    for name in ("node.rs", "node", "notes.txt"):
        Path(name).touch()
    code = code_of("check", NODE, None, "./node", "rustc -o node node.rs")
    assert (set(code.sources(NODE)), code.built_files()) == ({Path("node.rs").absolute()}, [Path("node").absolute()])


@pytest.mark.process
def test_pass_ends_when_an_imported_file_changes(capsys):
    Path("my_rules.py").write_text(STEPS["election"].answer)
    Path("election.py").write_text("from my_rules import *")
    learn(capsys, "check", "election", "--seeds", "1")
    before = learn(capsys)
    edit(Path("my_rules.py"), "")
    assert ("✓" in before, "✓" in learn(capsys)) == (True, False)


@pytest.mark.process
def test_file_that_changes_during_the_check_does_not_get_the_pass(capsys):
    Path("election.py").write_text(f"{STEPS['election'].answer}\nopen('election.py', 'a').write('#')\n#")
    checked = learn(capsys, "check", "election", "--seeds", "1")
    assert ("has changed during the check" in checked, "✓" in learn(capsys)) == (True, False)


@pytest.mark.process
def test_pass_ends_when_the_same_code_fails(passed_file, capsys):
    learn(capsys, "check", "election")
    assert "✓" not in learn(capsys)


@pytest.mark.process
def test_pass_stays_when_another_file_fails(passed_file, capsys):
    Path("other.py").touch()
    learn(capsys, "check", "election", "other.py")
    assert "✓ election" in learn(capsys)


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
