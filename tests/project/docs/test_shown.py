"""What pages without a test of their own say is so: what they type works here, and shows what they show."""

import os
import signal
import sys
from pathlib import Path

import pytest

from tests.project.docs.blocks import the_block
from tests.project.docs.lessons import Shell, Typed, missing, play, sit_down, typed_in
from tests.project.docs.served import ports, served
from tests.support.programs import needs_program
from tests.support.project import ROOT
from tfraft.cli.app import run
from tfraft.cli.exit_codes import ExitCode
from tfraft.learn.museum.registry import EXHIBITS

pytestmark = pytest.mark.process


@pytest.fixture
def shell(tmp_path: Path, environ: dict[str, str]) -> Shell:
    """A shell that knows tf-raft, whose campaigns and measurements are short unless they are told otherwise."""
    path = f"{Path(sys.executable).parent}{os.pathsep}{environ['PATH']}"
    short = {"TFRAFT_BENCH_DURATION": "0.2s", "TFRAFT_CHAOS_MINUTES": "0.05", "TFRAFT_SIMULATE_MINUTES": "0.05"}
    short["TFRAFT_BENCH_KEYS"] = "1000"
    return Shell(tmp_path, {**environ, **short, "PATH": path})


def test_the_readme_shows_what_a_prompt_shows(tmp_path: Path, environ: dict[str, str]) -> None:
    lines = [typed for typed in typed_in(ROOT / "README.md") if not typed.is_for_the_shell]
    sit_down(Typed("$", "tf-raft start"), [*lines, Typed("", "EXIT")], tmp_path, environ)


def test_traces_are_made_and_played_as_the_page_says(tmp_path: Path, environ: dict[str, str]) -> None:
    play(ROOT / "docs" / "dashboard.md", tmp_path, environ, only=".trace")


@needs_program("curl")
def test_servers_are_asked_loaded_and_examined_as_the_pages_say(tmp_path: Path, shell: Shell) -> None:
    with served(tmp_path) as site:
        here = ports(site)
        shell.run(the_block("docs/dashboard.md", "$ token=").typed(here), failure_is_told=False)
        bench = the_block("docs/reference/servers.md", "tf-raft bench")
        shell.run(bench.typed(here | {"1m": "0.2s"}), failure_is_told=False)
        site.servers[2].end(signal.SIGKILL)
        shell.run(the_block("docs/operations.md", "$ tf-raft doctor").typed(here), failure_is_told=True)


def test_what_a_server_needs_is_put_in_its_place_as_the_page_says(tmp_path: Path, shell: Shell) -> None:
    """The place is another one, and no systemd starts it."""
    (tmp_path / "etc" / "systemd" / "system").mkdir(parents=True)
    (tmp_path / "deploy").symlink_to(ROOT / "deploy")
    changes = {" /etc/": f" {tmp_path}/etc/", "systemctl": "true", "tf-raft user": "echo secret | tf-raft user"}
    changes |= {"useradd": "true", "-o tf-raft": f"-o {os.getuid()}"}
    for beginning in ("$ tf-raft cert n1 --host 10", "useradd"):
        shell.run(the_block("docs/deploy.md", beginning).typed(changes), failure_is_told=False)


@pytest.mark.slow
def test_bugs_and_seeds_are_run_as_the_pages_say(shell: Shell) -> None:
    shell.run(the_block("docs/reference/museum.md", "tf-raft museum").typed(), failure_is_told=False)
    shell.run(the_block("docs/testing.md", "tf-raft simulate").typed({"2000": "4"}), failure_is_told=False)


@pytest.mark.slow
def test_a_seed_that_fails_is_told_as_the_page_says(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """Save for the lines that are set in: which facts and which faults depends on the seed."""
    monkeypatch.chdir(tmp_path)
    page = the_block("docs/testing.md", "seed 0").text.splitlines()
    told = [line for line in page if line[:3] not in ("  …", "   ")]
    with EXHIBITS["any-log-is-good-enough"].activated():
        assert run(["simulate", "--seeds", "0..9", "--until-failure", "--shrink", "2"]) == ExitCode.VIOLATION
    assert missing(Typed("", "", told), capsys.readouterr().out.splitlines()) == []


@pytest.mark.slow
def test_faults_strike_real_servers_and_it_is_told_as_the_page_says(shell: Shell) -> None:
    """The line of each figure, whatever it is here."""
    last = the_block("docs/testing.md", "tf-raft chaos").text.splitlines()[-1]
    told = [line for line in the_block("docs/testing.md", "run ").text.splitlines() if line[:1].strip()]
    shell.run(Typed("$", last, [f"{line[:16]}…" for line in told]), failure_is_told=False)
