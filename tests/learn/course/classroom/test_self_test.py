"""A fault of the grading machine does not become a class of zeros."""

import csv
import io
import os
import sys
from pathlib import Path

import pytest

from tests.learn.course.final.other_languages import needs_go
from tests.learn.course.solutions import answer
from tests.support.programs import require
from tfraft.cli.app import run
from tfraft.cli.exit_codes import ExitCode
from tfraft.learn.course.classroom.probes import probe_for, starter_of, with_commands
from tfraft.learn.course.classroom.sandbox import best_confinement
from tfraft.learn.course.final.languages import GO

pytestmark = [pytest.mark.slow, pytest.mark.process]

RUSTC = ("--build", "rustc -O node.rs", "--command", "./node")


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def stand_in(tmp_path, monkeypatch):
    def create(name, text):
        (tmp_path / "tools").mkdir()
        (tmp_path / "tools" / name).write_text(f"#!/bin/sh\n{text}\n", encoding="utf-8")
        (tmp_path / "tools" / name).chmod(0o755)
        monkeypatch.setenv("PATH", f"{tmp_path / 'tools'}{os.pathsep}{os.environ['PATH']}")

    return create


def grade(files, *options, step="node", needs_sandbox=False):
    if not needs_sandbox:
        options += ("--no-sandbox",)
    for name, text in files.items():
        Path("class", name).parent.mkdir(parents=True, exist_ok=True)
        Path("class", name).write_text(text, encoding="utf-8")
    return run(["learn", "grade", step, "class", "--seeds", "1", "--output", "grades", *options])


def rows():
    return {row["name"]: row for row in csv.DictReader(io.StringIO(Path("grades.csv").read_text("utf-8-sig")))}


@pytest.mark.parametrize("tool", ["rustc", "cargo", "gcc", "g++", "python3", "node", "javac"])
def test_tools_of_this_machine_work_in_the_sandbox_wherever_they_are_installed(tool):
    require(tool)
    probe = probe_for(tool)
    files = {f"ann/{name}": text for name, text in (*probe.project, (probe.file, probe.text))}
    build = ("--build", " ".join(probe.build)) if probe.build else ()
    assert grade(files, *build, "--command", " ".join(probe.command)) == ExitCode.OK
    assert rows()["ann"]["details"].startswith("no leader")


def test_compiler_that_fails_is_named_and_no_grade_is_written(stand_in, capsys):
    stand_in("rustc", "echo 'error: linker `cc` not found' >&2; exit 1")
    assert grade({"ann.rs": ""}, *RUSTC) == ExitCode.USAGE
    assert "has failed: error: linker `cc` not found. Check the commands. A sub" in capsys.readouterr().err
    assert not list(Path().glob("grades*"))


def test_tool_that_is_too_old_is_refused_with_the_version_that_is_needed(stand_in, capsys):
    stand_in("go", "echo './node.go:80:30: undefined: any' >&2; exit 2")
    assert grade({"ann.go": starter_of(GO).text}) == ExitCode.USAGE
    assert "undefined: any. A node in Go needs Go 1.19 or newer" in capsys.readouterr().err


def test_runtime_that_needs_more_memory_is_refused(capsys):
    require("java")
    assert grade({"ann.java": ""}, "--command", "java -Xms2g -Xmx2g Node.java") == ExitCode.USAGE
    assert "It works with --memory-limit 4096" in capsys.readouterr().err


def test_solution_of_the_teacher_must_get_100(capsys):
    Path("mine.py").write_text("def broken(:", encoding="utf-8")
    assert grade({"ann.py": answer("election")}, "--solution", "mine.py", step="election") == ExitCode.USAGE
    assert "your solution gets 0 (broken)" in capsys.readouterr().err


def test_class_is_graded_after_a_correct_solution():
    Path("mine.py").write_text(answer("election"), encoding="utf-8")
    assert grade({"ann.py": "def broken(:"}, "--solution", "mine.py", step="election") == ExitCode.OK


@pytest.mark.parametrize("names", [["ann"], ["ann", "bo"]])
def test_class_in_which_every_build_fails_is_no_success(capsys, names):
    files = {f"{name}/build.sh": "exec missing-compiler" for name in names}
    assert grade(files, "--build", "sh build.sh", "--command", "./node") == ExitCode.COMMAND_FAILED
    assert "no submission can run" in capsys.readouterr().out


def test_probe_is_not_used_with_commands_for_a_whole_project():
    assert with_commands(probe_for("gcc-13"), ["gcc-13", "node.c", "json.c"], ["./a.out"]) is None


def test_bubblewrap_that_apparmor_forbids_gets_its_remedy_first(stand_in, capsys):
    stand_in("bwrap", "echo 'bwrap: setting up uid map: Permission denied' >&2; exit 1")
    grade({"ann.py": answer("election")}, step="election", needs_sandbox=True)
    assert "kernel.apparmor_restrict_unprivileged_userns=0" in capsys.readouterr().err.splitlines()[0]


def test_no_submission_runs_without_a_sandbox(tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("PATH", str(tmp_path))
    code = grade({"ann.py": f"open({str(tmp_path / 'ran')!r}, 'w').close()"}, step="election", needs_sandbox=True)
    assert (code, os.listdir()) == (ExitCode.USAGE, ["class"])
    assert "--no-sandbox" in capsys.readouterr().err


@needs_go
def test_submission_gets_a_filled_go_cache_and_cannot_change_that_of_the_class():
    require("bwrap")
    if lack := best_confinement().lack:
        pytest.skip(lack)
    tries = 'own, _ := filepath.Glob(os.Getenv("GOCACHE") + "/*/*-d")\n'
    tries += 'shared, _ := filepath.Glob("/go-cache/*/*-d")\n'
    tries += 'panic(fmt.Sprint(0 < len(shared) && len(shared) < len(own), os.WriteFile("/go-cache/README", nil, 0)))'
    grade({"ann.go": f'package main\nimport ("fmt"; "os"; "path/filepath")\nfunc main() {{\n{tries}\n}}'})
    assert rows()["ann"]["details"].endswith("true open /go-cache/README: read-only file system")


def test_slow_submission_is_told_apart_from_one_that_hangs(capsys):
    files = {
        "hangs.py": f"{answer('election')}\nimport re\nre.match('(a+)+b', 'a' * 99)",
        "slow.py": f"{answer('election')}\nimport time\ntime.sleep(0.2)",
        "ann.py": answer("election"),
    }
    assert grade(files, "--time-limit", "10", step="election") == ExitCode.OK
    assert rows()["hangs"]["details"].startswith("one call was still running")
    assert rows()["slow"]["details"].startswith("its calls kept returning")
    assert "may pass with --time-limit 40: slow\n" in capsys.readouterr().out


def test_sandbox_works_with_a_python_that_was_found_through_a_link(tmp_path, monkeypatch):
    monkeypatch.setattr(sys, "base_prefix", os.path.realpath(sys.base_prefix))
    if lack := best_confinement().lack:
        pytest.skip(lack)
    (tmp_path / "link").symlink_to(sys.base_prefix)
    monkeypatch.setattr(sys, "base_prefix", str(tmp_path / "link"))
    assert best_confinement().lack == ""
