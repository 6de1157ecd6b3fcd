"""The configurations in docs/queues.md work with the real queues, also with a password and TLS.

The programs in jobs/ contain the blocks of that page, as `tests/docs/test_blocks.py` checks.
"""

import os
import secrets
import signal
import subprocess

import pytest

from tests.programs.__main__ import environment_of
from tests.programs.queues import JOBS, QUEUES, variables_for
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site, eventually

pytestmark = [pytest.mark.campaign, pytest.mark.process]

SERVERS = ("n1", "n2", "n3")


@pytest.fixture(scope="module", params=["open", "password", "TLS and password"])
def variables(request, tmp_path_factory):
    """The variables of the page for a running cluster. A follower is the first Sentinel."""
    path = tmp_path_factory.mktemp("cluster")
    with Site(path) as site:
        redis = {server: site.address(f"{server} for Redis clients") for server in SERVERS}
        found, options = {"SENTINELS": ",".join(reversed(redis.values()))}, []
        if "password" in request.param:
            found |= {"REDIS_USER": "worker", "REDIS_PASSWORD": f"@/;: {secrets.token_hex()}"}
            options.append(f"--users={path}/users.toml")
            site.run("user", "add", "worker", "--role=write", *options, script=found["REDIS_PASSWORD"])
        if "TLS" in request.param:
            found["REDIS_CA"] = f"{path}/ca.crt"
            site.run("cert", *SERVERS, f"--dir={path}")
            options += [f"--tls-ca={path}/ca.crt", f"--tls-cert={path}/SERVER.crt", f"--tls-key={path}/SERVER.key"]
        for server in SERVERS:
            start = "--bootstrap" if server == "n1" else f"--join={site.address('n1')}"
            own = (option.replace("SERVER", server) for option in options)
            site.serve(server, start, "--resp-listen", redis[server], *own)
        eventually(lambda: all(server.says("follows") for server in site.servers[1:]), "a cluster")
        yield found


@pytest.mark.parametrize("program", QUEUES, ids=lambda program: program.name)
def test_queue_executes_its_jobs(program, variables, tmp_path):
    done = tmp_path / "done"
    done.touch()
    environ = variables_for(environment_of(program.name), done) | variables

    def produce(argument):
        command = [*program.producer, argument]
        return subprocess.check_output(command, cwd=JOBS, env=environ, text=True, timeout=3 * DEADLINE_S)

    worker = subprocess.Popen(program.worker, cwd=JOBS, env=environ, start_new_session=True)
    try:
        assert produce("5").split() == list("01234"), "the acknowledged jobs"
        eventually(lambda: sorted(done.read_text().split()) == list("01234"), "all jobs")
        if program.name == "celery":
            assert produce("result") == "7\n"
    finally:
        os.killpg(worker.pid, signal.SIGKILL)
        worker.wait()
