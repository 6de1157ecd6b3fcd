"""The pass of a whole node belongs to all source files of its folder, and to no other file."""

import json
import os
import sys
from pathlib import Path

import pytest

from tfraft.cli.app import run
from tfraft.cli.commands.learn_actions import check
from tfraft.cli.commands.learn_actions.progress import fingerprint_of, is_finished, progress, remember
from tfraft.cli.commands.learn_actions.student_code import code_of
from tfraft.cli.state_files import state_dir
from tfraft.learn.course import node_sources
from tfraft.learn.course.syllabus import NODE
from tfraft.support.system.shell import command_line

FILES = {
    "node.js": "require('./lib/raft.js'); require('./timeouts.json')",
    "node.py": "import log",
    "go.mod": "",
    "cmd/node.go": "package main",
    "app/Node.java": "package app; public class Node {}",
    "node.odd": "",
}


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    (tmp_path / "course").mkdir()
    monkeypatch.chdir(tmp_path / "course")
    for name, text in FILES.items():
        write(name, text)


def write(name, text):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_text(text)


def store_pass(node):
    """`node` is a file, or a command if it has a space."""
    code = code_of("check", NODE, None, node, None) if " " in node else code_of("check", NODE, node, None, None)
    check._remember_verdict(NODE, code, fingerprint_of(code.sources(NODE)), has_passed=True)


def has_pass():
    return is_finished(progress(Path())["node"])


@pytest.mark.parametrize(
    ("node", "file"),
    [
        ("node.js", "lib/raft.js"),
        ("node.js", "timeouts.json"),
        ("node.py", "loaded_by_name.py"),
        ("node.py", "log.py"),
        ("cmd/node.go", "raft/log.go"),
        ("app/Node.java", "util/Log.java"),
        ("node node.js", "lib/raft.js"),
        ("cargo run", "src/bin/main.rs"),
        ("make run", "Makefile"),
        ("odd node.odd", "raft.odd"),
        ("node ../other/node.js", "../other/raft.js"),
    ],
)
def test_pass_ends_when_a_source_file_changes(node, file):
    write("../other/node.js", "")
    write(file, "right")
    store_pass(node)
    assert has_pass()
    write(file, "wrong")
    assert not has_pass()


@pytest.mark.parametrize("node", ["node.js", "node.py", "node node.js"])
def test_pass_stays_when_other_steps_or_tools_write_files(node):
    store_pass(node)
    for name in (
        *("election.py", "my_snapshots2.py", "notes.md", "debug.log", "result.json", "run.trace"),
        *(".node.js.swp", "node.js~", "#node.js#", ".vscode/tasks.js", "__pycache__/node.pyc"),
        *("node_modules/a/index.js", "dist/node.js", "target/debug/out.rs", "env/pyvenv.cfg", "env/bin/tool.py"),
    ):
        write(name, "new")
    assert has_pass()


def test_pass_stays_when_a_node_in_another_language_changes():
    store_pass("node.js")
    write("node.py", "wrong")
    assert has_pass()


def test_list_names_a_source_file_that_is_added(capsys):
    store_pass("cmd/node.go")
    write("cmd/init.go", "package main")
    run(["learn"])
    assert "init.go has been added since it passed." in capsys.readouterr().out


def test_search_goes_no_deeper_after_too_many_entries(monkeypatch):
    monkeypatch.setattr(node_sources, "MAX_ENTRIES", 3)
    write("lib/raft.js", "")
    assert Path("lib/raft.js") not in node_sources.sources_in([Path()], Path("node.js"))


@pytest.mark.parametrize("file", ["node.js", ""], ids=["file", "command"])
@pytest.mark.parametrize(("age_s", "counts"), [(100, True), (-100, False)], ids=["older", "newer"])
def test_pass_without_the_hash_of_a_module_counts_unless_that_is_newer(file, age_s, counts):
    write("lib/raft.js", "")
    known = {"finished": True, "file": file and os.path.abspath(file), "code": fingerprint_of([Path("node.js")])}
    stored = state_dir(os.environ) / "learn.json"
    write(stored, json.dumps({os.path.realpath("."): {"node": known}}))
    stored_at = stored.stat().st_mtime + 1000
    os.utime(stored, (stored_at, stored_at))
    os.utime("lib/raft.js", (stored_at - age_s, stored_at - age_s))
    remember(NODE, Path("elsewhere"), finished=False)  # It writes the progress again.
    assert has_pass() is counts


@pytest.mark.process
def test_source_file_that_the_build_writes_belongs_to_the_checked_code(monkeypatch):
    verdicts = []
    monkeypatch.setattr(check, "_remember_verdict", lambda step, code, checked, has_passed: verdicts.append(checked))
    write("generate.py", "open('generated.js', 'w').write('new')")
    write("generated.js", "old")
    build = command_line([sys.executable, "generate.py"])
    run(["learn", "check", "node", "--build", build, "--command", command_line([sys.executable, "-V"])])
    assert fingerprint_of([Path("generated.js")]).items() <= verdicts[0].items()
