"""Programs are found, and commands are split and printed, as the shells of each system need it."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.programs import needs_program
from tests.support.project import ROOT
from tests.support.systems import needs_windows
from tfraft.support.system import shell
from tfraft.support.system.shell import command_line, process_arguments, split_on_windows, which, with_input_from

WORDS = ["sub\\node.py", "a b", "R&D", "a^b", "(1)", "100%", "O'Brien", "a;b,c", "@a", "-a.b", "node 'a b\\n.js'"]
EXPANDED_WORDS = ["%PATH%", "$HOME", "a`b"]
SHOW = "import json, sys\nprint(json.dumps(sys.argv[1:]))"
IN_CMD = needs_windows("cmd")


@pytest.fixture
def folder(tmp_path, monkeypatch):
    """The current folder, with a script that shows its arguments. PATH has only its empty folder `tools`."""
    (tmp_path / "show.py").write_text(SHOW)
    (tmp_path / "tools").mkdir()
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(tmp_path / "tools"))
    return tmp_path


@pytest.fixture
def on_windows(monkeypatch):
    monkeypatch.setattr(shell, "IS_WINDOWS", True)


def pasted(line):
    """The output of a line in sh or cmd."""
    return subprocess.run(line, shell=True, input="", capture_output=True, text=True, timeout=50).stdout  # noqa: S602


@pytest.mark.parametrize("program", ["node", "go", "java", "cargo"])
def test_file_in_the_current_folder_is_not_taken_for_a_program(folder, monkeypatch, program):
    monkeypatch.setenv("PATHEXT", ".EXE;.CMD;.JS;.GO;.JAVA")
    for suffix in ("", ".js", ".go", ".java", ".exe", ".cmd"):
        (folder / f"{program}{suffix}").touch(0o755)
    assert which(program) is None


def test_document_on_the_path_is_not_taken_for_a_program(folder, on_windows):
    for name in ("node", "node.js"):
        (folder / "tools" / name).touch(0o755)
    assert (which("node"), which("node.js")) == (None, None)


def test_first_folder_of_the_path_wins_whatever_the_suffix(folder, on_windows, monkeypatch):
    (folder / "tools" / "node.cmd").touch()
    (folder / "node.exe").touch()
    monkeypatch.setenv("PATH", os.pathsep.join([".", str(folder / "tools"), str(folder)]))
    assert which("node") == str(folder / "tools" / "node.cmd")


def test_program_with_a_path_needs_no_suffix(folder, on_windows):
    (folder / "node.exe").touch()
    assert which("./node") == str(folder / "node.exe")


@IN_CMD
def test_batch_file_gets_its_arguments_unchanged(folder):
    (folder / "tools" / "show.cmd").write_text(f'@"{sys.executable}" show.py %*\n', encoding="oem")
    words = ["R&D\\node.js", "a (1)"]
    assert json.loads(subprocess.check_output(process_arguments(["show", *words]), timeout=50)) == words


@pytest.mark.parametrize(
    ("command", "words"),
    [
        (r"node sub\node.js", ["node", r"sub\node.js"]),
        (r"node \\server\share\node.js", ["node", r"\\server\share\node.js"]),
        (r'"C:\Program Files\node.exe" "a b\" c', [r"C:\Program Files\node.exe", "a b\\", "c"]),
        (r"node 'a b\node.js'", ["node", r"a b\node.js"]),
        (r"node C:\O'Brien\node.js", ["node", r"C:\O'Brien\node.js"]),
        ('go -gcflags="-N -l" ""', ["go", "-gcflags=-N -l", ""]),
    ],
)
def test_command_is_split_with_its_backslashes_on_windows(command, words):
    assert split_on_windows(command) == words


@pytest.mark.parametrize("command", ['node "a b', "node 'a b"])
def test_open_quote_is_refused_on_windows(command):
    with pytest.raises(ValueError, match="No closing quotation"):
        split_on_windows(command)


def test_nested_command_has_no_double_quotes_on_windows(on_windows):
    assert shell.nested_command(r'node "a b\node.js"') == r"node 'a b\node.js'"


def test_printed_command_can_be_pasted(folder):
    assert json.loads(pasted(command_line([sys.executable, "show.py", *WORDS]))) == WORDS


def test_pasted_command_expands_nothing(folder):
    assert json.loads(pasted(command_line([sys.executable, "show.py", *EXPANDED_WORDS]))) == EXPANDED_WORDS


@needs_program("pwsh")
def test_printed_command_can_be_pasted_into_powershell(tmp_path, on_windows, monkeypatch):
    monkeypatch.setattr(shell, "_is_in_powershell", lambda: True)
    (tmp_path / "show.py").write_text(SHOW)
    words = [*WORDS, *EXPANDED_WORDS]
    line = "& " + " ".join(map(shell.quoted, [sys.executable, "show.py", *words]))
    (tmp_path / "line.ps1").write_text(line, encoding="utf-8-sig")
    command = [shutil.which("pwsh"), "-NoProfile", "-File", "line.ps1"]
    assert json.loads(subprocess.check_output(command, cwd=tmp_path, timeout=50)) == words


def test_printed_command_reads_a_file_as_its_input(folder):
    Path("R&D input").write_text("first\n")
    Path("read.py").write_text("print(input())")
    assert pasted(with_input_from("./R&D input", [sys.executable, "read.py"])) == "first\n"


def test_only_code_for_unix_quotes_words_or_finds_programs_itself():
    package = ROOT / "src" / "tfraft"
    for_unix = (
        "support/system/",
        "learn/course/classroom/",
        "testing/chaos/",
        "cli/commands/learn_actions/classroom.py",
        "cli/lock_guard",
    )
    for_unix += ("cli/commands/lock.py", "adapters/security/secret_files.py")
    sources = {path.relative_to(package).as_posix(): path.read_text("utf-8") for path in package.rglob("*.py")}
    found = [name for name, text in sources.items() if "shlex" in text or "shutil.which" in text]
    assert [name for name in found if not name.startswith(for_unix)] == []
