"""A user at a terminal who connects to a cluster of independent servers."""

import re
import sys
from pathlib import Path

import pexpect
import pytest

from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site, eventually

pytestmark = pytest.mark.process


def at_a_terminal(site: Site, *args: str) -> pexpect.spawn[str]:
    """A command in a terminal, connected to the cluster of n1."""
    command = ["-m", "tfraft", *args, "--connect", site.address("n1")]
    environ = {**site.environ, "TERM": "xterm-256color"}
    return pexpect.spawn(sys.executable, command, env=environ, encoding="utf-8", timeout=DEADLINE_S)


def test_prompt_connects_to_a_running_cluster_and_leaves_it_running(tmp_path: Path) -> None:
    with Site(tmp_path) as site:
        site.found("n1")
        eventually(lambda: site.leader("n1") == "n1", "n1 to lead")
        terminal = at_a_terminal(site, "prompt")
        try:
            terminal.expect(f"n1 {re.escape(site.address('n1'))}\r\nn1 leads term \\d+\r\n")
            terminal.expect(r"n1★ t\d+> ")
            terminal.send("SET a 1\r")
            terminal.expect("OK")
            terminal.send("REMOVE n1\r")
            terminal.expect("this changes a cluster with stored data. Continue")
            terminal.send("n\r")
            terminal.expect("REMOVE was cancelled")
            terminal.send("EXIT\r")
            terminal.expect(pexpect.EOF)
        finally:
            terminal.close(force=True)
        assert "stopped in" not in str(terminal.before)
        assert terminal.exitstatus == 0
        assert site.leader("n1") == "n1"


def test_verb_as_a_command_is_formatted_for_a_terminal(tmp_path: Path) -> None:
    with Site(tmp_path) as site:
        site.found("n1")
        eventually(lambda: site.leader("n1") == "n1", "n1 to lead")
        for args, shown, code in (
            (["status"], r"(?s)n1 ★[^\n]*ok.*redis.*127.0.0.1:", 0),
            (["log", "n9"], "error: there is no node n9", 4),
        ):
            terminal = at_a_terminal(site, *args)
            try:
                terminal.expect(shown)
                terminal.expect(pexpect.EOF)
            finally:
                terminal.close(force=True)
            assert terminal.exitstatus == code
