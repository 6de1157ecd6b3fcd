"""`make safety` after a learner has edited the core, in a copy of the project."""

import os
import re
import shutil
import subprocess
import sys

import pytest

from tests.scenarios.transcript import Transcript
from tests.support.contributing import section
from tests.support.project import ROOT
from tests.support.systems import needs_unix
from tfraft.trace.step import read_header

pytestmark = [pytest.mark.process, pytest.mark.slow, pytest.mark.timeout(900), needs_unix("a link to .venv")]

OLD_VOTES = ("election.py", " and reply.term == raft.current_term", "")
VOTE = "        raft.voted_for = request.candidate_id"


def edit(project, file, old, new):
    """Returns the place of the change."""
    for folder in ("src", "tests/safety", "tests/scenarios", "tests/support"):
        shutil.copytree(ROOT / folder, project / folder)
    (project / ".venv").symlink_to(sys.prefix)
    path = project / "src" / "tfraft" / "core" / file
    before, after = path.read_text("utf-8").split(old)
    path.write_text(before + new + after, "utf-8")
    line = before.count("\n") + 1
    return f"src/tfraft/core/{file}:{line}"


def python(project, *arguments):
    environ = os.environ | {"PYTHONPATH": str(project / "src")}
    command = [project / ".venv" / "bin" / "python", *arguments]
    return subprocess.run(command, cwd=project, env=environ, capture_output=True, text=True)


def search(project, *options):
    done = python(project, "-m", "tests.safety", *options)
    assert done.stderr == ""
    return done.returncode, done.stdout


@pytest.fixture(scope="module")
def harmed(tmp_path_factory):
    project = tmp_path_factory.mktemp("project")
    edit(project, *OLD_VOTES)
    return project, *search(project)


def test_recipe_shows_the_real_result(harmed):
    _, code, output = harmed
    shown = re.search(r"```text\n(.*?)```", section("Changing Raft"), re.DOTALL)[1]
    assert code == 1
    assert [part for part in shown.split("…\n") if part not in output] == []


def test_story_is_a_test_that_fails_only_with_the_change(harmed):
    project, _, _ = harmed
    text = (project / "build" / "safety" / "harm.txt").read_text("utf-8")
    Transcript().run(text)
    program = "import sys; from tests.scenarios.transcript import Transcript; Transcript().run(sys.argv[1])"
    assert "has two leaders" in python(project, "-c", program, text).stderr


def test_printed_command_names_a_trace_of_the_harm(harmed):
    project, _, output = harmed
    assert "has two leaders" in read_header(project / re.search(r" replay (.*)", output)[1]).title


def test_figure_3_7_takes_at_most_25_moves(tmp_path):
    edit(tmp_path, "replication.py", " and raft.log.term_at(index) == raft.current_term", "")
    assert "the write" in search(tmp_path)[1].splitlines()[0]
    text = (tmp_path / "build" / "safety" / "harm.txt").read_text("utf-8")
    assert len(re.findall(r"^(?!set |arena )\w", text, re.MULTILINE)) <= 25


def test_raft_without_pre_vote_does_no_harm(tmp_path):
    edit(tmp_path, "election.py", "elif raft.config.pre_vote:", "elif False:")
    code, output = search(tmp_path, "--seeds", "1..4")
    assert (code, output.startswith("No harm found in 400 histories")) == (0, True)


@pytest.mark.parametrize(("options", "expected"), [([], 0), (["--strict"], 1)])
def test_harmless_departure_from_a_rule_is_a_warning(tmp_path, options, expected):
    edit(tmp_path, "state.py", "self.uncommitted_bytes += len(data)", "pass")
    code, output = search(tmp_path, "--seeds", "1", *options)
    assert (code, output.startswith("Warning: ")) == (expected, True)


@pytest.mark.parametrize("slip", ["raft.voted_for = request.candidate", "while True: raft.reset_election_timer()"])
def test_first_line_has_the_place_of_a_slip(tmp_path, slip):
    place = edit(tmp_path, "election.py", VOTE, f"        {slip}")
    code, output = search(tmp_path)
    assert (code, place in output.splitlines()[0]) == (1, True)
