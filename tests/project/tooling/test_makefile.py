"""The Makefile installs the project once, then adds no output; if it cannot install it, one line has the reason."""

import os
import re
import runpy
import stat
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.project import ROOT

pytestmark = pytest.mark.process

# Replaces a Python: it runs the check of make.py under other conditions, and fails for all other calls.
OTHER_PYTHON = """#!/bin/sh
[ $1 = -c ] || exit 1
exec {python} -c "
import sys
{condition}
code = sys.argv[1]
exec(code)
" "$2" "$3"
"""
# Replaces a Python, and pretends to create a virtual environment.
CREATES_NOTHING = "#!/bin/sh\n[ $1 = -c ] && echo ok; [ $1 != -Sc ]\n"
# Replaces the Python of .venv and the program, and prints its arguments. It does not run make.py.
SAYS_HOW_IT_WAS_CALLED = '#!/bin/sh\n[ "$1" != -Sc ] && echo "$(basename "$0") $*"\n'


def write_program(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, encoding="utf-8")
    path.chmod(path.stat().st_mode | stat.S_IXUSR)


@pytest.fixture
def tree(tmp_path: Path) -> Path:
    """A directory with the Makefile and the files that it depends on, before the installation."""
    for name in ("Makefile", ".ci/targets.mk", "make.py", "pyproject.toml", "constraints.txt"):
        write_program(tmp_path / name, ROOT.joinpath(name).read_text(encoding="utf-8"))
    write_program(tmp_path / "pretend", CREATES_NOTHING)
    return tmp_path


@pytest.fixture
def tree_set_up(tree: Path) -> Path:
    """The same directory after the installation."""
    for name in ("python", "tf-raft"):
        write_program(tree / ".venv" / "bin" / name, SAYS_HOW_IT_WAS_CALLED)
    assert sets_up(tree)
    return tree


def sets_up(tree):
    """Whether `make start` runs the setup."""
    return "Setting up" in make(tree, "start", "PYTHON=./pretend").stderr


def make(tree: Path, *arguments: str, **settings: str) -> subprocess.CompletedProcess[str]:
    """Run make in `tree` with these settings, without those of a make that runs these tests."""
    foreign = ("ARGS", "MAKE", "MFLAGS", "PYTHON")
    environment = {name: text for name, text in os.environ.items() if not name.startswith(foreign)} | settings
    return subprocess.run(
        ["make", *arguments],
        cwd=tree,
        env=environment,
        capture_output=True,
        text=True,
        check=False,
        timeout=60,
    )


def test_make_start_runs_the_program_without_further_output(tree_set_up: Path) -> None:
    done = make(tree_set_up, "start", "ARGS=RPC 5")
    assert (done.returncode, done.stdout, done.stderr) == (0, "tf-raft start RPC 5\n", "")


@pytest.mark.parametrize(
    ("words", "arguments"),
    [
        (["RPC", "5"], "RPC 5"),
        (["memory"], "memory"),
        (["tcp", "ARGS=--data demo"], "tcp --data demo"),
        (
            ["--", "5", "--dashboard", "127.0.0.1:0", "--data", "Makefile.d"],
            "5 --dashboard 127.0.0.1:0 --data Makefile.d",
        ),
    ],
)
def test_words_after_make_start_are_its_arguments(tree_set_up, words, arguments):
    done = make(tree_set_up, "start", *words)
    assert (done.returncode, done.stdout, done.stderr) == (0, f"tf-raft start {arguments}\n", "")


def test_path_after_make_test_selects_the_tests(tree_set_up):
    (tree_set_up / "paper").mkdir()
    make(tree_set_up, "tools").check_returncode()
    done = make(tree_set_up, "test", "paper", "a.py::test_b")
    assert (done.returncode, done.stdout.split()[-2:], done.stderr) == (0, ["paper", "a.py::test_b"], "")


@pytest.mark.parametrize(
    ("arguments", "extra"),
    [
        ("", "test"),
        ("-k vote", "test"),
        ("tests/paper tests/core/test_log.py::test_a --rewrite", "test"),
        ("tests/paper tests/project/docs", "dev"),
        ("'tests/project/docs/test_a.py::test_b[c d]'", "dev"),
        (".", "dev"),
        ("-m slow", "dev"),
    ],
)
def test_make_test_installs_only_what_the_selected_tests_need(tree_set_up, arguments, extra):
    write_program(tree_set_up / "tests/project/docs/test_a.py", "")
    make(tree_set_up, "test", f"ARGS={arguments}").check_returncode()
    assert (tree_set_up / ".venv/.dev-ready").exists() == (extra == "dev")


def test_variable_that_start_does_not_know_gets_a_warning(tree_set_up):
    assert "NODES is no argument; use: make start TCP 5" in make(tree_set_up, "start", "NODES=5").stderr


def test_source_is_on_the_path_of_python_on_macos(tree, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", "other")
    environment = runpy.run_path(str(tree / "make.py"))["environment"]
    monkeypatch.setattr(sys, "platform", "darwin")
    assert environment()["PYTHONPATH"] == f"{tree}/src:other"


def test_source_comes_before_an_installed_copy(tree_set_up):
    (tree_set_up / ".venv/lib/python3.14/site-packages/tfraft").mkdir(parents=True)
    write_program(tree_set_up / ".venv" / "bin" / "tf-raft", '#!/bin/sh\necho "$PYTHONPATH"\n')
    assert make(tree_set_up, "start").stdout == f"{tree_set_up}/src\n"


def test_unknown_word_after_another_target_is_an_error(tree):
    assert make(tree, "help", "RPC").returncode == 2


@pytest.mark.parametrize("name", ["pyproject.toml", "constraints.txt"])
def test_changed_dependency_file_causes_a_new_installation(tree_set_up: Path, name: str) -> None:
    os.utime(tree_set_up / name, (4_000_000_000, 4_000_000_000))
    assert not sets_up(tree_set_up)
    with (tree_set_up / name).open("a") as file:
        file.write("# changed")
    assert sets_up(tree_set_up)


@pytest.mark.parametrize(("version", "is_outdated"), [("3.14.9", False), ("3.15.1", True)])
def test_upgrade_of_python_causes_a_new_installation_unless_it_is_a_bug_fix(tree, version, is_outdated):
    write_program(tree / ".venv" / "bin" / "python", "#!/bin/sh\n[ $1 != -Sc ] && echo Python 3.14.1\n")
    assert sets_up(tree)
    write_program(tree / ".venv" / "bin" / "python", f"#!/bin/sh\n[ $1 != -Sc ] && echo Python {version}\n")
    assert sets_up(tree) == is_outdated


def test_new_installation_adds_the_tools_again(tree_set_up):
    make(tree_set_up, "test").check_returncode()
    (tree_set_up / ".venv" / ".runtime-ready").unlink()
    assert "Adding the tools" in make(tree_set_up, "test", "PYTHON=./pretend").stderr


@pytest.mark.parametrize("folder", ["", ".", ".ci"])
def test_setup_refuses_to_replace_a_folder_that_is_no_virtual_environment(tree, folder):
    done = make(tree, "start", f"VENV={folder}", "PYTHON=./pretend")
    assert (done.returncode, "is no virtual environment" in done.stderr) == (2, True)


def test_python_may_be_given_below_the_home_directory(tree):
    assert "Setting up" in make(tree, "start", "PYTHON=~/pretend", HOME=str(tree)).stderr


def test_program_that_is_missing_in_the_environment_is_named_with_a_remedy(tree_set_up):
    (tree_set_up / ".venv/bin/tf-raft").unlink()
    assert own_lines(make(tree_set_up, "start"))[0].endswith(f"is missing: delete {tree_set_up}/.venv, and try again")


def test_dry_run_installs_nothing(tree):
    done = make(tree, "-n", "start")
    assert (done.returncode, done.stderr, (tree / ".venv").exists()) == (0, "", False)


def test_failed_installation_ends_with_advice_and_is_tried_again(tree):
    write_program(tree / ".venv" / "bin" / "python", "#!/bin/sh\necho no wheels >&2; exit 1\n")
    done = make(tree, "start", "PYTHON=./pretend")
    assert re.search(r"3\.14 or 3\.15.*PYTHON=", own_lines(done)[-1])
    assert (done.returncode, sets_up(tree)) == (2, True)


def own_lines(done):
    """The errors, without the line that make adds after a command has failed."""
    return [line for line in done.stderr.splitlines() if not line.startswith("make: ***")]


def test_environment_that_cannot_be_created_ends_with_advice_on_disk_space(tree):
    """With a full disk, venv says only that ensurepip has failed, and no file can be created."""
    write_program(tree / "pretend", "#!/bin/sh\n[ $1 = -c ] && echo ok\n")
    assert "free disk space" in own_lines(make(tree, "start", "PYTHON=./pretend"))[-1]


def test_variable_that_installs_for_the_user_is_overridden(tree):
    write_program(tree / ".venv" / "bin" / "python", SAYS_HOW_IT_WAS_CALLED)
    calls = make(tree, "tools", "PYTHON=./pretend", PIP_USER="1").stdout.splitlines()
    assert ["--no-user" in call for call in calls] == [True] * 4


def test_variable_that_hides_the_current_directory_does_not_reach_python(tree_set_up):
    write_program(tree_set_up / ".venv" / "bin" / "tf-raft", '#!/bin/sh\necho "[$PYTHONSAFEPATH]"\n')
    assert make(tree_set_up, "start", PYTHONSAFEPATH="1").stdout == "[]\n"


def test_moved_directory_causes_a_new_installation(tree_set_up: Path) -> None:
    """The programs in .venv contain the path of the directory in which they were installed."""
    moved = tree_set_up.rename(tree_set_up.with_name("moved"))
    assert sets_up(moved)


@pytest.mark.parametrize(
    ("condition", "complaint"),
    [
        ("sys.version_info = (3, 13, 5)", "tf-raft needs Python 3.14 or 3.15; {python} is 3.13.5"),
        ("sys.modules['ensurepip'] = None", "tf-raft needs the venv module of Python; on Debian: apt install"),
    ],
)
@pytest.mark.parametrize("target", ["start", "test"])
def test_unsuitable_python_is_reported_on_one_line(tree: Path, target: str, condition: str, complaint: str) -> None:
    python = tree / "other-python"
    write_program(python, OTHER_PYTHON.format(python=sys.executable, condition=condition))
    done = make(tree, target, f"PYTHON={python}")
    assert done.returncode == 2
    assert done.stdout == ""
    assert complaint.format(python=python) in done.stderr
    assert len(own_lines(done)) == 1
    assert not (tree / ".venv").exists()


def test_missing_python_is_reported_on_one_line(tree: Path) -> None:
    done = make(tree, "start", "PYTHON=no-such-python")
    assert done.returncode == 2
    assert "tf-raft needs Python 3.14 or 3.15; no-such-python does not run" in done.stderr
    assert len(own_lines(done)) == 1


def test_machine_without_a_suitable_python_is_reported_on_one_line(tree):
    makefile = tree / "Makefile"
    makefile.write_text(re.sub(r"(/usr/bin/)?python(3|\$\(1\))", "false", makefile.read_text("utf-8")), "utf-8")
    done = make(tree, "start")
    assert (done.returncode, done.stderr.count("\n"), "needs Python 3.14 or 3.15" in done.stderr) == (2, 1, True)


@pytest.mark.parametrize(
    ("name", "condition"),
    [("python3.14", '"$PYENV_VERSION" = 3.14'), ("python3", "! -e .python-version")],
    ids=["installed version", "global version"],
)
def test_python_that_pyenv_hides_in_this_folder_is_found(tree_set_up, name, condition):
    shims = tree_set_up / "shims"
    for hidden in ("python3", "python3.14", "python3.15"):
        write_program(shims / hidden, "#!/bin/sh\nexit 127\n")
    write_program(shims / name, f'#!/bin/sh\n[ {condition} ] && exec {sys.executable} "$@"\n')
    (tree_set_up / ".python-version").write_text("3.15\n", "utf-8")
    makefile = tree_set_up / "Makefile"
    makefile.write_text(makefile.read_text("utf-8").replace("/usr/bin/python3", "false"), "utf-8")
    assert make(tree_set_up, "start", PATH=f"{shims}:{os.environ['PATH']}").stdout == "tf-raft start\n"


@pytest.mark.parametrize(
    ("seconds", "chosen"),
    [(["2.0", "10.0", "1.0"], "a"), (["3.0", "2.0", "1.0"], "b"), (["", "", "1.0"], "c")],
    ids=["first", "system", "version in its name"],
)
def test_setup_uses_the_fastest_python_of_the_first_group_that_has_a_suitable_one(tree, seconds, chosen):
    for name, printed in zip("abc", seconds, strict=True):
        write_program(tree / name, f"#!/bin/sh\necho {printed}\n")
    fastest_python = runpy.run_path(str(tree / "make.py"))["fastest_python"]
    fastest_python.__globals__["CANDIDATES"] = ((tree / "a", tree / "b"), (tree / "missing", tree / "c"))
    assert fastest_python() == tree / chosen


def listed_by(tree, target):
    return [line.split()[1] for line in make(tree, target).stdout.splitlines() if line.startswith("  make")]


def test_make_help_lists_only_the_first_commands(tree):
    assert listed_by(tree, "help") == ["start", "test", "safety", "browse", "help"]


def test_make_more_lists_all_other_public_targets(tree):
    phony = " ".join(re.findall(r"^\.PHONY: (.*)", (tree / ".ci/targets.mk").read_text("utf-8"), re.MULTILINE))
    assert set(listed_by(tree, "more")) == set(phony.split()) - {"more", "tools", "other-python"}


def test_each_folder_of_tests_that_a_target_runs_exists():
    folders = re.findall(r"\btests/[\w/]+(?:\.py)?", (ROOT / ".ci/targets.mk").read_text(encoding="utf-8"))
    assert folders
    assert [folder for folder in folders if not list(ROOT.glob(f"{folder}*"))] == []
