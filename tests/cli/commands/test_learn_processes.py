"""`tf-raft learn` as a process, on every system: it serves its pages, stops loops, and leaves no process behind."""

import re
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path
from urllib.request import urlopen

import psutil
import pytest

from tests.learn.course.final.nodes import JAVASCRIPT, needs_node
from tests.support.server_processes import eventually
from tests.support.systems import needs_windows
from tests.testing.simulator.test_workers import has_ended
from tfraft.learn.course.syllabus import SYLLABUS

pytestmark = [pytest.mark.process, pytest.mark.slow]

LEARN = [sys.executable, "-m", "tfraft", "learn"]
NODES = ["node.py", pytest.param("node.js", marks=needs_node)]
SCENE = ["--scene", "a-leader-is-elected"]


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    (tmp_path / "Zoë R&D").mkdir()
    monkeypatch.chdir(tmp_path / "Zoë R&D")
    Path("node.py").write_text(SYLLABUS["node"].answer, encoding="utf-8")
    Path("node.js").write_text(JAVASCRIPT, encoding="utf-8")
    Path("election.py").write_text(SYLLABUS["election"].start, encoding="utf-8")


@contextmanager
def killed_afterwards(*arguments):
    """The command, while it runs. When it has been killed, all its processes must end."""
    with subprocess.Popen([*LEARN, *arguments], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        try:
            yield process
            descendants = psutil.Process(process.pid).children(recursive=True)
        finally:
            process.kill()
        eventually(lambda: all(map(has_ended, descendants)), "the end of all processes")


def page_of(process):
    address = next(found[0] for line in process.stdout if (found := re.search(rb"http://\S+", line)))
    with urlopen(address.decode(), timeout=30) as response:
        return response.read()


@pytest.mark.parametrize("file", NODES)
def test_debugger_is_served(file):
    with killed_afterwards("debug", "node", file, *SCENE) as process:
        assert b"<html" in page_of(process)


def test_replay_of_a_failure_is_served():
    with killed_afterwards("check", "election", "--replay") as process:
        assert b"<html" in page_of(process)


@pytest.mark.parametrize("file", NODES)
def test_cluster_of_nodes_stores_a_value(file):
    done = subprocess.run([*LEARN, "run", "node", file], input=b"SET a xyz\nGET a\n", capture_output=True, timeout=100)
    assert (done.returncode, b"xyz" in done.stdout.splitlines()[-1]) == (0, True), done


@pytest.mark.parametrize("options", [["--time-limit", "20"], SCENE])
@pytest.mark.parametrize("statement", ["while True: pass", "__import__('time').sleep(1000)"])
def test_call_that_never_returns_is_stopped_at_its_line(statement, options):
    code = f"{SYLLABUS['node'].answer}\n\ndef on_timer(me, name):\n    {statement}\n"
    Path("node.py").write_text(code, encoding="utf-8")
    done = subprocess.run([*LEARN, "check", "node", *options], capture_output=True, timeout=100)
    assert (done.returncode, statement.encode() in done.stdout) == (6, True), done


@needs_windows("elsewhere, the time limit ends a check whose parent was killed")
def test_check_ends_with_its_parent():
    Path("node.py").write_text("open('begun', 'w').close()\nwhile True: pass\n")
    with killed_afterwards("check", "node", "--time-limit", "3000"):
        eventually(Path("begun").exists, "the student's code")
