"""Each talk prints the same on every network. `talks/` has what it prints."""

import os
import runpy
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from tests.project.docs.blocks import the_block
from tests.support.project import ROOT
from tests.support.systems import needs_unix
from tests.whole.e2e.processes import PATIENCE_S

pytestmark = [pytest.mark.slow, pytest.mark.process]

TALKS = ROOT / "examples" / "talks"
PRINTED = Path(__file__).parent / "talks"
START = [sys.executable, "-m", "tfraft", "start"]


def play(script, *options):
    return subprocess.run(
        [*START, *options], input=script, capture_output=True, encoding="utf-8", timeout=120, start_new_session=True
    )


@pytest.mark.parametrize("network", ["memory", "RPC"])
@pytest.mark.parametrize("name", sorted(path.name for path in TALKS.glob("*.txt")))
def test_talk_prints_what_is_recorded(name, network):
    script = (TALKS / name).read_text("utf-8")
    options = script.splitlines()[1].removeprefix("# tf-raft start memory ").removesuffix(f" < examples/talks/{name}")
    done = play(script, network, *options.split())
    assert (done.returncode, done.stdout) == (0, (PRINTED / name).read_text("utf-8"))


def test_guide_quotes_its_talk():
    printed = (PRINTED / "lost_write.txt").read_text("utf-8").splitlines()
    assert set(the_block("docs/directing.md", "> PARTITION").text.splitlines()) <= set(printed)


def test_program_loses_its_write(capsys):
    runpy.run_path(str(TALKS / "from_python.py"))
    holders, _, fate = capsys.readouterr().out.splitlines()
    assert (holders, fate) == ("('n1', 'n2')", "lost")


def test_timeout_is_refused_without_manual():
    assert "error line 1: TIMEOUT needs manual elections" in play("TIMEOUT n2\n").stderr


def test_script_shows_events_with_verbose():
    assert "n1 votes for n2 in term 2" in play("VERBOSE on\nTIMEOUT n2\n", "--manual").stderr


def test_paused_leader_learns_of_its_successor_when_it_resumes():
    done = play("PAUSE n1\nTIMEOUT n2\nRESUME n1\nLOG n1\n", "TCP", "--manual")
    assert done.stdout.endswith("n1, follower of term 2: 2 entries, committed through 2\n")


def test_why_figure_8_names_its_talk():
    command = (TALKS / "figure_8.txt").read_text("utf-8").splitlines()[1].removeprefix("# ")
    assert command in play("WHY figure 8\n").stdout


@needs_unix("a new session has no terminal")
def test_step_is_refused_without_a_terminal():
    assert "there is no terminal" in play("STATUS\n", "--step").stderr


@needs_unix("it uses a pseudo-terminal")
def test_step_runs_a_command_only_after_enter(tmp_path):
    import pexpect

    (tmp_path / "talk").write_text("TIMEOUT n2\n")
    command = f"exec {shlex.join(START)} --manual --step < talk"
    with pexpect.spawn("sh", ["-c", command], cwd=tmp_path, env=os.environ, timeout=PATIENCE_S) as child:
        child.expect_exact("> TIMEOUT n2")
        assert child.expect_exact(["timed out", pexpect.TIMEOUT], timeout=0.5) == 1
        child.sendline()
        child.expect_exact("n2 timed out, and leads term 2")
        child.sendline()
        child.expect(pexpect.EOF)
