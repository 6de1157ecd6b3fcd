"""The dashboard of an independent server: the whole cluster, the metrics of this server, and its trace."""

import json
import re
import signal
import subprocess
import sys
import urllib.request
from http.client import HTTPException
from pathlib import Path
from typing import Any

import pytest

from tests.support.people import password_of, users_file
from tests.support.server_processes import Server, Site, eventually
from tfraft.adapters.security.login import Login
from tfraft.cli.exit_codes import ExitCode
from tfraft.tools.dashboard.guard import TOKEN_HEADER

pytestmark = pytest.mark.process


def url_of(server: Server) -> str:
    """The URL of the dashboard, from the log."""
    eventually(lambda: server.says("has its dashboard at"), "the dashboard")
    found = re.search(r"dashboard at (\S+),", " ".join(line["msg"] for line in server.lines))
    assert found is not None
    return found[1]


def get(url: str) -> str:
    with urllib.request.urlopen(url, timeout=30) as answer:
        text: str = answer.read().decode()
        return text


def nodes(url: str) -> dict[str, Any]:
    """The status of each node, according to the dashboard of one server; empty while it knows no cluster."""
    try:
        return {node["id"]: node["status"] for node in json.loads(get(f"{url}/v1/status"))["nodes"]}
    except OSError, HTTPException:
        return {}


def test_dashboard_of_a_server_shows_the_cluster_after_the_loss_of_others(tmp_path: Path) -> None:
    with Site(tmp_path) as site:
        trace = tmp_path / "n1.trace"
        first = site.found("n1", "--trace", str(trace))
        second = site.join("n2", "n1")
        site.join("n3", "n1")
        site.wait_for_voters("n1", "n2", "n3")
        url = url_of(second)
        eventually(lambda: nodes(url).keys() == {"n1", "n2", "n3"}, "the whole cluster")
        metrics = get(f"{url}/metrics")
        assert 'tfraft_up{node="n2"} 1.0' in metrics
        assert 'node="n1"' not in metrics
        eventually(lambda: '"ChangeConfiguration"' in trace.read_text(), "the steps to be written")
        first.end(signal.SIGKILL)
        eventually(lambda: nodes(url).get("n1", "") is None, "n1 to be missed")
        eventually(lambda: any(one and one["role"] == "leader" for one in nodes(url).values()), "another leader")
        header, *steps = map(json.loads, trace.read_text().split("\n")[:-1])  # The kill may cut the last line.
        assert header["servers"] == ["n1"]
        assert {"Look", "ChangeConfiguration", "AppendEntries"} <= {step["action"] for step in steps}
        assert trace.stat().st_mode & 0o777 == 0o600


def test_dashboard_with_users_executes_commands_for_authenticated_ones(tmp_path: Path) -> None:
    """The server authenticates the user, then uses its own identity towards the other servers."""
    users_file(tmp_path / "users.toml")
    with Site(tmp_path) as site:
        first = site.found("n1", "--users", str(tmp_path / "users.toml"))
        url = url_of(first)
        first.wait_until_it_leads()
        login = {"Authorization": Login("ada", password_of("ada").encode()).header()}
        with urllib.request.urlopen(urllib.request.Request(url, headers=login), timeout=30) as page:
            token = re.search(r'tfraft-token"? content="?([^">]+)', page.read().decode())
        assert token is not None
        reply = None
        for words in (["SET", "a", "1"], ["GET", "a"]):
            headers = {**login, TOKEN_HEADER: token[1], "Content-Type": "application/json"}
            asked = urllib.request.Request(f"{url}/v1/commands", json.dumps({"command": words}).encode(), headers)
            with urllib.request.urlopen(asked, timeout=30) as answer:
                reply = json.loads(answer.read())
        assert "1" in str(reply)


def test_exit_code_of_ready_shows_whether_a_server_is_ready(tmp_path: Path) -> None:
    with Site(tmp_path) as site:
        at = ("--http-listen", site.address("the dashboard of n1"))
        config = tmp_path / "n1.toml"
        config.write_text(f'id = "n1"\ndata_dir = "{site.data("n1")}"\nhttp_listen = "{at[1]}"\n')

        def code() -> int:
            command = [sys.executable, "-m", "tfraft", "ready", "--config", str(config)]
            return subprocess.run(command, env=site.environ, capture_output=True).returncode

        assert code() == ExitCode.NO_CLUSTER
        site.found("n1", *at)
        other = site.join("n2", "n1")
        site.wait_for_voters("n1", "n2")
        eventually(lambda: code() == ExitCode.OK, "n1 to be ready")
        other.end(signal.SIGKILL)
        eventually(lambda: code() == ExitCode.UNHEALTHY, "n1 to be without a majority")
