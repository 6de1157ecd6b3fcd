"""The commands in the guides to the course, the prompt, the client and locks do what those pages say."""

import os
import re
import runpy
import sys
from pathlib import Path

import pytest

from tests.project.docs.blocks import PAGES, the_block
from tests.project.docs.lessons import Shell, Typed, sit_down, typed_in
from tests.support.programs import do_without
from tests.support.project import ROOT, SOURCE
from tests.support.server_processes import Site
from tfraft.learn.course.classroom.sandbox import best_confinement

ONLY_GNU = re.compile(r"\b(?:sed(?: -\w+)* (?:-[A-Za-z]*i|--in-place)|grep -\w*P|date -d|stat -c)\b")
"""Options that the tools of macOS refuse, or read differently."""
BIN = Path(sys.executable).parent


@pytest.fixture
def shell(tmp_path, environ):
    return Shell(tmp_path, {**environ, "PATH": f"{BIN}{os.pathsep}{environ['PATH']}"})


def test_no_page_of_the_manual_prints_a_command_that_needs_gnu_tools():
    manual = {page: text for page, text in PAGES.items() if page.startswith(("docs/", "README"))}
    assert {page: found for page, text in manual.items() if (found := ONLY_GNU.findall(text))} == {}


@pytest.mark.slow
@pytest.mark.process
def test_first_commands_of_the_course_lead_to_a_finished_step(shell):
    new, check, hint, answer, steps = the_block("docs/learn.md", "tf-raft learn new election").text.splitlines()
    shell.run(Typed("$", new), failure_is_told=False)
    shell.run(Typed("$", check), failure_is_told=True)
    shell.run(Typed("$", hint), failure_is_told=False)
    shell.run(Typed("$", f"exec > election.py; {answer}"), failure_is_told=False)
    shell.run(Typed("$", check, ["Step finished"]), failure_is_told=False)
    shell.run(Typed("$", steps, ["Next: tf-raft learn new log"]), failure_is_told=False)


@pytest.mark.slow
@pytest.mark.process
def test_class_is_graded_into_the_files_that_the_page_names(tmp_path, shell):
    if lack := best_confinement().lack:
        do_without(lack)
    answer, start = (
        (SOURCE / "learn" / "course" / "files" / f"election_{name}.py").read_text() for name in ("answer", "start")
    )
    (tmp_path / "handed-in").mkdir()
    for name, code in {"ann": answer, "bob": answer.replace(" > len(", " >= len("), "cy": start}.items():
        (tmp_path / "handed-in" / f"{name}.py").write_text(code)
    shell.run(the_block("docs/teaching.md", "$ tf-raft learn grade").typed(), failure_is_told=False)
    named = re.findall(r"`(grades-.*?)`", PAGES["docs/teaching.md"])
    assert sorted(path.name for path in tmp_path.glob("grades-*")) == sorted(named)


@pytest.mark.slow
@pytest.mark.process
def test_prompt_shows_what_its_page_shows(tmp_path, environ):
    lines = typed_in(ROOT / "docs" / "prompt.md")[:3]
    sit_down(Typed("$", "tf-raft start"), [*lines, Typed("", "EXIT")], tmp_path, environ)


@pytest.fixture
def address(tmp_path):
    with Site(tmp_path) as site:
        site.found("n1").wait_until_it_leads()
        yield site.address("n1")


@pytest.mark.slow
@pytest.mark.process
def test_first_example_of_the_client_prints_the_line_on_its_page(address, capsys):
    runpy.run_path(str(ROOT / "examples" / "client_sync.py"))["use"](address)
    assert f"`{capsys.readouterr().out.splitlines()[0]}`" in PAGES["docs/client.md"]


@pytest.mark.slow
@pytest.mark.process
def test_script_under_a_lock_gets_its_token(tmp_path, shell, address):
    (tmp_path / "backup.sh").write_text('#!/bin/sh\ntest "$TFRAFT_LOCK_TOKEN" -gt 0\n')
    (tmp_path / "backup.sh").chmod(0o700)
    shell.run(the_block("docs/locks.md", "tf-raft lock").typed({"127.0.0.1:7001": address}), failure_is_told=False)
