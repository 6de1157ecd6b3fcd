"""`tf-raft chaos` from the command line: it injects faults into a cluster of its own, reports the result, and cleans
up."""

import json
import os
import signal
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest

from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import eventually
from tests.support.systems import needs_unix
from tests.whole.process.lab import children_of, wait_until_gone
from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.main import main

pytestmark = needs_unix("`tf-raft chaos` stops and pauses servers with signals")

COMMAND = [sys.executable, "-m", "tfraft", "chaos"]


@pytest.fixture
def environ(tmp_path: Path) -> dict[str, str]:
    """An environment in which all files are created below `tmp_path`."""
    (tmp_path / "tmp").mkdir()
    return {**os.environ, "XDG_STATE_HOME": str(tmp_path / "state"), "TMPDIR": str(tmp_path / "tmp")}


@pytest.mark.process
def test_chaos_reports_the_faults_and_that_no_error_was_found(tmp_path: Path, environ: dict[str, str]) -> None:
    page = tmp_path / "chaos.html"
    options = ["--minutes", "0.05", "--faults", "partition,pause", "--seed", "4", "--json", "--html", str(page)]
    done = subprocess.run([*COMMAND, *options], capture_output=True, text=True, env=environ, timeout=5 * DEADLINE_S)
    assert (done.stderr, done.returncode) == ("", ExitCode.OK)
    document = json.loads(done.stdout)
    assert document["ok"] is True
    assert document["value"]["seed"] == 4
    assert document["value"]["answered"]["SET"] > 0
    assert {fault["name"] for fault in document["value"]["faults"]} <= {"partition", "pause"}
    assert "No errors: the history is linearizable" in document["text"]
    cells = [cell.text for cell in ElementTree.parse(page).iter("td")]
    assert f"{sum(document['value']['answered'].values()):,} succeeded" in str(cells)
    assert list((tmp_path / "tmp").iterdir()) == []


@pytest.mark.process
def test_signal_ends_chaos_and_removes_its_servers_and_files(tmp_path: Path, environ: dict[str, str]) -> None:
    with subprocess.Popen([*COMMAND, "--faults", "none"], env=environ, stdout=subprocess.DEVNULL) as chaos:
        eventually(lambda: len(children_of(chaos.pid)) >= 3, "its servers")
        servers = children_of(chaos.pid)
        chaos.send_signal(signal.SIGTERM)
        assert chaos.wait(DEADLINE_S) == ExitCode.TERMINATED
    wait_until_gone(servers)
    assert list((tmp_path / "tmp").iterdir()) == []


@pytest.mark.process
def test_json_of_an_interrupted_run_is_not_ok(environ):
    """The plan needs no operations. With the command's own plan, so short a run would fail for that reason."""
    program = (
        "from tfraft.cli.commands.chaos import ChaosPlan, chaos\n"
        "raise SystemExit(chaos(ChaosPlan(duration_s=3600, least_operations=0), {}, None, as_json=True))"
    )
    with subprocess.Popen([sys.executable, "-c", program], env=environ, stdout=subprocess.PIPE) as chaos:
        eventually(lambda: len(children_of(chaos.pid)) >= 3, "its servers")
        chaos.send_signal(signal.SIGINT)
        out, _ = chaos.communicate(timeout=5 * DEADLINE_S)
    assert (chaos.returncode, json.loads(out)["ok"]) == (ExitCode.INTERRUPTED, False)


@pytest.mark.parametrize(
    ("args", "message"),
    [
        (["--faults", "rain"], "unknown fault 'rain'. Choose from kill, "),
        (["--nodes", "2"], "--nodes must be from 3 to 9, not 2"),
        (["--minutes", "0"], "--minutes must be from 0.05 to 10000, not 0"),
        (["--html", "/no/such/page"], "--html /no/such/page cannot be written: No such file or directory"),
    ],
)
def test_invalid_argument_is_reported_on_one_line_with_exit_code_2(
    args: list[str], message: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["chaos", *args]) == ExitCode.USAGE
    out, errors = capsys.readouterr()
    assert (out, errors.count("\n")) == ("", 1)
    assert errors.startswith(f"error: {message}")


def test_fault_list_has_the_reason_why_a_fault_is_unavailable(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PATH", "/nowhere")
    assert main(["chaos", "--faults", "list", "--json"]) == ExitCode.OK
    faults = json.loads(capsys.readouterr().out)["value"]
    assert faults["kill"]["obstacle"] is None
    assert faults["crash"]["obstacle"] == "strace is not installed"
    assert faults["power"]["obstacle"]
