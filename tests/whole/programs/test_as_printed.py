"""docs/queues.md with its own addresses and ports, in a network namespace that has them all."""

import os
import shlex
import subprocess
import sys
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from tests.project.docs.blocks import PAGES, the_block
from tests.support.programs import needs_program
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import eventually
from tests.whole.deploy.containers import needs_namespaces
from tests.whole.programs.proxy import printed_configuration, serve_line

needs_haproxy = needs_program("haproxy")
pytestmark = [pytest.mark.slow, pytest.mark.process, needs_namespaces, needs_haproxy]

PASSWORD = "secret"
PUSH = "import sys, redis; print(redis.from_url(sys.argv[1]).rpush('jobs', 'one') > 0)"
CONNECT = "import socket, sys; sys.exit(socket.socket().connect_ex(('10.0.0.9', 6379)) == 0)"
"""Fails if the proxy listens at another address of the clients' machine."""


class Network:
    """Runs commands in `folder` and in the namespace `name`. Those that were started are killed with `stack`."""

    def __init__(self, name, folder, stack):
        self._enter, self._stack = ["ip", "netns", "exec", name], stack
        path = os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"], "/usr/sbin"])
        self._options = {"cwd": folder, "env": {"PATH": path, "HOME": str(folder)}, "text": True}

    def run(self, *command, typed=""):
        command = [*self._enter, *command]
        return subprocess.run(command, input=typed, capture_output=True, timeout=DEADLINE_S, **self._options)

    def start(self, line):
        process = self._stack.enter_context(subprocess.Popen([*self._enter, *shlex.split(line)], **self._options))
        self._stack.callback(process.kill)
        return process


@contextmanager
def network_in(folder):
    name = f"tfraft-queues-{os.getpid()}"
    with ExitStack() as stack:
        subprocess.run(["ip", "netns", "add", name], check=True)
        stack.callback(subprocess.run, ["ip", "netns", "delete", name], check=True)
        for words in ("link set lo up", *(f"address add 10.0.0.{number}/32 dev lo" for number in (1, 2, 3, 9))):
            subprocess.run(["ip", "-n", name, *words.split()], check=True)
        yield Network(name, folder, stack)


@pytest.mark.parametrize("tls", [False, True])
def test_printed_url_outlasts_the_first_node_and_is_only_for_this_machine(tls, tmp_path):
    url, start_proxy = "redis://127.0.0.1:6379", "haproxy -f haproxy.cfg"
    assert all(f"`{text}`" in PAGES["docs/queues.md"] for text in (url, start_proxy))
    (tmp_path / "haproxy.cfg").write_text(printed_configuration(tls=tls))
    with network_in(tmp_path) as network:
        if tls:
            prepare = the_block("docs/queues.md", "$ tf-raft cert").typed().line
            assert network.run("sh", "-c", prepare, typed=f"{PASSWORD}\n").returncode == 0
            url = the_block("docs/queues.md", "rediss://").text.strip().replace("PASSWORD", PASSWORD)
        first, *_ = [network.start(serve_line(number, tls=tls)) for number in (1, 2, 3)]
        network.start(start_proxy)

        def accepts_a_job():
            return network.run("python", "-c", PUSH, url).stdout == "True\n"

        def all_vote():
            login = ["--tls-ca=certs/ca.crt", "--user=worker", "--password-file=/dev/stdin"] if tls else []
            status = network.run("tf-raft", "status", "--connect=10.0.0.1:7001", "--json", *login, typed=PASSWORD)
            return status.stdout.count('"health": "ok') == 3 and "learner" not in status.stdout

        eventually(all_vote, "a cluster of three")
        eventually(accepts_a_job, "a job to be stored")
        first.kill()
        first.wait()
        eventually(accepts_a_job, "a job to be stored without n1")
        assert network.run("python", "-c", CONNECT).returncode == 0
