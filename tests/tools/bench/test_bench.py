"""`tf-raft bench` from the command line: refused arguments, output, and exit codes."""

import json
import os
import re
import shlex
import signal
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pexpect
import pytest

from tests.cli.test_main import restored_logging
from tests.support.project import ROOT
from tests.support.server_processes import eventually
from tests.support.systems import needs_unix
from tests.tools.bench.fake_redis import FakeRedis, closed_port
from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.main import main

__all__ = ["restored_logging"]

Captured = pytest.CaptureFixture[str]
QUICK = ["--clients", "3", "--duration", "0.1s", "--keys", "20"]


@pytest.fixture(autouse=True)
def no_variables(monkeypatch: pytest.MonkeyPatch) -> None:
    """Remove the TFRAFT_ variables of the environment."""
    for name in list(os.environ):
        if name.startswith("TFRAFT_"):
            monkeypatch.delenv(name)


def test_bench_help_has_a_note_on_shared_cores_examples_and_exit_codes(capsys: Captured) -> None:
    assert main(["bench", "--help"]) == 0
    shown = capsys.readouterr().out
    assert "  tf-raft bench 127.0.0.1:7379\n" in shown
    assert "the two share that core" in " ".join(shown.split())
    assert "Exit codes:\n" in shown


@pytest.mark.parametrize(
    ("args", "message"),
    [
        ([], "missing argument 'HOST:PORT[,HOST:PORT…]'.   (tf-raft bench --help)"),
        (["here"], "'here' is not an address: use host:port with a port from 1 to 65535"),
        (["a:1", "--clients", "0"], "--clients must be from 1 to 10000, not 0"),
        (["a:1", "--duration", "long"], '--duration must be at most 24h, such as 10s, 500ms or 2m, not "long"'),
        (
            ["a:1", "--read-mode", "fast"],
            '--read-mode must be linearizable, lease, follower or stale:SECONDS, not "fast"',
        ),
        (["a:1", "--html", "/nowhere/x.html"], "--html /nowhere/x.html cannot be written: No such file or directory"),
    ],
)
def test_invalid_argument_is_reported_on_one_line_with_exit_code_2(
    args: list[str], message: str, capsys: Captured
) -> None:
    assert main(["bench", *args]) == ExitCode.USAGE
    out, errors = capsys.readouterr()
    assert (out, errors.count("\n")) == ("", 1)
    assert errors.startswith(f"error: {message}")


def test_bench_without_a_server_has_exit_code_3(capsys: Captured) -> None:
    dead = closed_port()
    assert main(["bench", dead]) == ExitCode.NO_CLUSTER
    assert capsys.readouterr() == ("", f"error: no server is listening at {dead}\n")


def test_bench_of_a_server_with_another_protocol_has_exit_code_3(capsys: Captured) -> None:
    with FakeRedis(lambda words: b"HTTP/1.1 400 Bad Request\r\n\r\n") as fake:
        assert main(["bench", fake.address]) == ExitCode.NO_CLUSTER
        assert capsys.readouterr() == ("", f"error: {fake.address} answers, but does not use the Redis protocol\n")


def test_bench_with_a_refused_read_mode_has_exit_code_4(capsys: Captured) -> None:
    def refuse(words: list[bytes]) -> bytes | None:
        return b"-ERR unknown command 'READMODE'\r\n" if words[0] == b"READMODE" else None

    with FakeRedis(refuse) as fake:
        assert main(["bench", fake.address, "--read-mode", "lease"]) == ExitCode.COMMAND_FAILED
        message = f"error: {fake.address} refuses READMODE lease: ERR unknown command 'READMODE'\n"
        assert capsys.readouterr() == ("", message)


def test_bench_with_only_failed_requests_shows_the_errors_and_has_exit_code_4(capsys: Captured) -> None:
    def refuse(words: list[bytes]) -> bytes | None:
        return b"-CLUSTERDOWN No Raft leader\r\n" if words[0] == b"SET" else None

    with FakeRedis(refuse) as fake:
        assert main(["bench", fake.address, *QUICK, "--json"]) == ExitCode.COMMAND_FAILED
        document = json.loads(capsys.readouterr().out)
        assert document["ok"] is False
        assert document["value"]["errors"] == {"CLUSTERDOWN": fake.seen["SET"]}


def test_json_html_and_text_output_have_the_same_figures(tmp_path: Path, capsys: Captured) -> None:
    with FakeRedis() as fake:
        mixed = ["--reads", "0.5", "--pipeline", "20"]  # So that even the first requests are of both kinds.
        args = ["bench", fake.address, *QUICK, *mixed, "--json", "--html", str(tmp_path / "load.html")]
        assert main(args) == ExitCode.OK
        out, errors = capsys.readouterr()
        assert errors == "", "a pipe sees no progress"
        document = json.loads(out)
        assert document["ok"] is True
        requests = document["value"]["requests"]
        assert requests == fake.seen["GET"] + fake.seen["SET"]
        assert f"{requests:,} answered in " in document["text"]
        cells = [cell.text for cell in ElementTree.parse(tmp_path / "load.html").iter("td")]
        assert [cells[1], cells[9]] == [f"{fake.seen['GET']:,}", f"{fake.seen['SET']:,}"]


@pytest.mark.process
@needs_unix("sending SIGINT to one process")
def test_ctrl_c_prints_the_figures_so_far_and_removes_the_keys(state_home: Path) -> None:
    with FakeRedis() as fake:
        command = [sys.executable, "-m", "tfraft", "bench", fake.address, "--duration", "1h"]
        environ = {**os.environ, "XDG_STATE_HOME": str(state_home)}
        bench = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=environ)
        eventually(lambda: fake.seen["SET"] >= 100, "some requests")
        bench.send_signal(signal.SIGINT)
        out, errors = bench.communicate(timeout=60)
        assert (bench.returncode, errors) == (ExitCode.INTERRUPTED, "")
        assert f"{fake.seen['SET']:,} answered in " in out
        assert "interrupted: figures so far" in out
        assert fake.values == {}


@pytest.mark.process
@needs_unix("sending SIGINT to one process")
def test_json_of_an_interrupted_run_is_not_ok(state_home):
    with FakeRedis() as fake:
        command = [sys.executable, "-m", "tfraft", "bench", fake.address, "--duration", "1h", "--json"]
        environ = {**os.environ, "XDG_STATE_HOME": str(state_home)}
        bench = subprocess.Popen(command, stdout=subprocess.PIPE, env=environ)
        eventually(lambda: fake.seen["SET"] >= 100, "some requests")
        bench.send_signal(signal.SIGINT)
        out, _ = bench.communicate(timeout=60)
    assert (bench.returncode, json.loads(out)["ok"]) == (ExitCode.INTERRUPTED, False)


@pytest.mark.process
@needs_unix("a pseudo-terminal")
def test_terminal_shows_the_progress_then_only_the_figures(state_home: Path) -> None:
    with FakeRedis() as fake:
        environ = {**os.environ, "XDG_STATE_HOME": str(state_home), "NO_COLOR": "1", "TERM": "xterm", "COLUMNS": "120"}
        args = ["-m", "tfraft", "bench", fake.address, "--duration", "1s"]
        with pexpect.spawn(
            sys.executable, args, env=environ, encoding="utf-8", timeout=60, dimensions=(24, 120)
        ) as bench:
            bench.expect(r"loading .* [0-9,]+/s · [0-9,]+ requests")
            bench.expect(r"writes +[0-9,]+ ")
            bench.expect(r"[0-9,]+ answered in [0-9.]+ s: [0-9,]+/s, none failed")
            bench.expect(pexpect.EOF)
            assert not re.search(r"\x1b\[[0-9;]*3[0-9]m", bench.before or "")
        assert bench.exitstatus == 0


def test_bench_commands_in_the_documentation_work(
    tmp_path: Path, capsys: Captured, monkeypatch: pytest.MonkeyPatch
) -> None:
    """docs/reference/servers.md, with another address and a shorter duration."""
    monkeypatch.chdir(tmp_path)
    page = (ROOT / "docs" / "reference" / "servers.md").read_text(encoding="utf-8")
    lines = re.findall(r"^tf-raft (bench .*)$", page, re.MULTILINE)
    assert lines
    for line in lines:
        with FakeRedis() as fake:
            words = shlex.split(line, comments=True)
            words[1] = fake.address
            assert main([*words, "--duration", "0.1s", "--keys", "100"]) == ExitCode.OK
            assert fake.seen["SET"] + fake.seen["GET"] > 0
    assert capsys.readouterr().err == ""
    assert (tmp_path / "load.html").exists()
