"""`tf-raft start` from end to end, in a folder with a space and an accent."""

import json
import os
import signal
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import psutil
import pytest

from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import eventually
from tests.support.systems import IS_WINDOWS

START = """
import sys
from tfraft.cli.main import main
from tfraft.clusters.local import ports

ports.FIRST_PORT = int(sys.argv.pop(1))
sys.exit(main())
"""
FIRST_PORT = 21_000 + os.getpid() % 100 * 50
"""Or the next free one. The connections of other tests could take a port from 50051 on."""
MAX_WRITES = 100_000
WRITES_BEFORE_THE_KILL = 20


class Prompt:
    """The prompt of a running `tf-raft start --json`."""

    def __init__(self, process):
        self.process = process

    def answer(self, line):
        self.process.stdin.write(line + "\n")
        self.process.stdin.flush()
        return json.loads(self.process.stdout.readline())

    def value(self, line):
        answer = self.answer(line)
        assert answer["ok"], answer
        return answer["value"]

    def leader(self):
        leaders = eventually(lambda: [row for row in self.value("STATUS") if row["role"] == "leader"], "a leader")
        return leaders[0]["node"]

    def node_pids(self):
        descendants = psutil.Process(self.process.pid).children(recursive=True)
        return [one.pid for one in descendants if "tfraft.clusters.local.process" in " ".join(one.cmdline())]


@pytest.fixture
def start(tmp_path):
    folder = tmp_path / "Zoë Müller"
    folder.mkdir()

    @contextmanager
    def start(*arguments):
        options = ["--json", "--dashboard=off", "--resp-port=off", *arguments]
        command = [sys.executable, "-c", START, str(FIRST_PORT), "start", *options]
        pipe = subprocess.PIPE
        with subprocess.Popen(command, cwd=folder, stdin=pipe, stdout=pipe, encoding="utf-8") as process:
            try:
                yield Prompt(process)
                process.communicate(timeout=DEADLINE_S)
            finally:
                process.kill()

    return start


def kill_all(pids):
    if IS_WINDOWS:
        options = [word for pid in pids for word in ("/PID", str(pid))]
        subprocess.run(["taskkill", "/F", *options], check=True, timeout=DEADLINE_S)
    else:
        for pid in pids:
            os.kill(pid, signal.SIGKILL)


@pytest.mark.parametrize("network", ["memory", pytest.param("TCP", marks=pytest.mark.process), "RPC"])
def test_nine_commands_work_across_a_killed_leader(start, network):
    reads = ["GET city", "HGET user url", "HGET user name", "SHAS tags a", "SHAS tags b"]
    with start(network, f"--timeout={DEADLINE_S}") as prompt:
        for line in ('SET city "São Paulo"', "HSET user name:Zoë url:http://a", "SSET tags a b"):
            prompt.value(line)
        prompt.value(f"KILL {prompt.leader()}")
        before = list(map(prompt.value, reads))
        for line in ("DEL city", "HDEL user name", "SDEL tags b"):
            prompt.value(line)
        after = list(map(prompt.value, reads))
    assert before == ["São Paulo", "http://a", "Zoë", True, True]
    assert after == [None, "http://a", None, True, False]
    assert prompt.process.returncode == 0


@pytest.mark.process
@pytest.mark.parametrize(("network", "state"), [("TCP", "wal"), ("RPC", "json")])
def test_every_answered_write_is_there_after_all_nodes_are_killed_during_writes(start, network, state):
    arguments = (network, "--data=demo", f"--state={state}")
    answered = []
    progress = threading.Semaphore(0)
    killed = threading.Event()

    def write_until_killed(prompt):
        for number in range(MAX_WRITES):
            if prompt.answer(f"SET key{number} {number}")["ok"]:
                answered.append(number)
                progress.release()
            if killed.is_set():
                return

    with ThreadPoolExecutor(1) as pool, start(*arguments) as prompt:
        prompt.leader()
        pids = prompt.node_pids()
        assert len(pids) == 3
        writing = pool.submit(write_until_killed, prompt)
        for _ in range(WRITES_BEFORE_THE_KILL):
            assert progress.acquire(timeout=DEADLINE_S), "no write is answered"
        kill_all(pids)
        killed.set()
        writing.result(DEADLINE_S)
    with start(*arguments, f"--timeout={DEADLINE_S}") as prompt:
        found = [prompt.value(f"GET key{number}") for number in answered]
    assert found == list(map(str, answered))
