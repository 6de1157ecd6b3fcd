"""The configurations in docs/queues.md and its reference work with the real queues, also with a password and TLS.

The programs in jobs/ contain the blocks of those pages, as `tests/project/docs/test_blocks.py` checks.
"""

import os
import secrets
import signal
import subprocess
from contextlib import contextmanager
from urllib.parse import quote

import pytest
import redis

from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site, eventually
from tests.whole.programs.__main__ import environment_of
from tests.whole.programs.proxy import running_proxy
from tests.whole.programs.queues import JOBS, QUEUES, variables_for

pytestmark = [pytest.mark.campaign(needs="the job queues"), pytest.mark.process]

SERVERS = ("n1", "n2", "n3")
BY_NAME = {program.name: program for program in QUEUES}
WAYS = [(name, "proxy") for name in BY_NAME] + [(one.name, "sentinel") for one in QUEUES if one.has_sentinel]


@contextmanager
def running_cluster(path, security):
    """Yields the variables of the page, for each way to reach the cluster. A follower is the first node."""
    with Site(path) as site:
        nodes = [(site.address(f"{one} for Redis clients"), site.address(f"{one} for HTTP")) for one in SERVERS]
        common, login, user, options = {}, {}, "", ["--disconnect-on-outage"]
        if "password" in security:
            login = {"REDIS_USER": "worker", "REDIS_PASSWORD": f"@/;: {secrets.token_hex()}"}
            user = f"worker:{quote(login['REDIS_PASSWORD'], safe='')}@"
            users = f"--users={path}/users.toml"
            options.append(users)
            site.run("user", "add", "worker", "--role=write", users, script=login["REDIS_PASSWORD"])
        if tls := "TLS" in security:
            common["REDIS_CA"] = f"{path}/ca.crt"
            site.run("cert", *SERVERS, f"--dir={path}")
            options += [f"--tls-ca={path}/ca.crt", f"--tls-cert={path}/SERVER.crt", f"--tls-key={path}/SERVER.key"]
        for server, (address, http) in zip(SERVERS, nodes, strict=True):
            own = (option.replace("SERVER", server) for option in options)
            site.found_or_join(server, "--resp-listen", address, "--http-listen", http, *own)
        eventually(lambda: all(server.says("follows") for server in site.servers[1:]), "a cluster")
        nodes.reverse()
        with running_proxy(path, nodes, tls=tls) as address:
            yield {
                "proxy": common | {"REDIS_URL": f"redis{'s' * tls}://{user}{address}"},
                "sentinel": common | login | {"SENTINELS": ",".join(address for address, _ in nodes)},
            }


@pytest.fixture(scope="module", params=["open", "password", "TLS and password"])
def ways(request, tmp_path_factory):
    with running_cluster(tmp_path_factory.mktemp("cluster"), request.param) as found:
        yield found


@pytest.fixture(scope="module")
def open_ways(tmp_path_factory):
    with running_cluster(tmp_path_factory.mktemp("cluster"), "open") as found:
        yield found


@contextmanager
def running(command, environ, **options):
    with subprocess.Popen(command, cwd=JOBS, env=environ, start_new_session=True, **options) as process:
        try:
            yield process
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)


def output_of(program, argument, environ):
    command = [*program.producer, argument]
    return subprocess.check_output(command, cwd=JOBS, env=environ, text=True, timeout=3 * DEADLINE_S)


@pytest.mark.parametrize(("name", "way"), WAYS)
def test_queue_executes_its_jobs(name, way, ways, tmp_path):
    program, done = BY_NAME[name], tmp_path / "done"
    done.touch()
    environ = variables_for(environment_of(name), done) | ways[way]
    with running(program.worker, environ):
        assert output_of(program, "5", environ).split() == list("01234"), "the acknowledged jobs"
        eventually(lambda: sorted(done.read_text().split()) == list("01234"), "all jobs")
        if name == "celery":
            assert output_of(program, "result", environ) == "7\n"


def has_waiting_client(url):
    with redis.Redis.from_url(url) as client:
        return client.info("clients")["blocked_clients"] > 0


def test_idle_bull_worker_starts_no_job_when_it_is_closed(open_ways, tmp_path):
    environ = variables_for(environment_of("bull"), tmp_path / "done") | open_ways["proxy"]
    command = [*BY_NAME["bull"].producer, "close"]
    with running(command, environ, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as worker:
        eventually(lambda: has_waiting_client(environ["REDIS_URL"]), "an idle worker")
        assert (worker.communicate(timeout=DEADLINE_S)[0], worker.returncode) == (b"", 0)


def test_bullmq_finds_the_workers_behind_the_proxy_but_not_those_of_another_node(open_ways, tmp_path):
    program = BY_NAME["bullmq"]
    environ = variables_for(environment_of("bullmq"), tmp_path / "done") | open_ways["proxy"]
    with running(program.worker, environ):
        eventually(lambda: has_waiting_client(environ["REDIS_URL"]), "an idle worker")
        urls = [f"redis://{address}" for address in open_ways["sentinel"]["SENTINELS"].split(",")]
        assert output_of(program, "workers", environ) == "1\n"
        assert sorted(int(output_of(program, "workers", environ | {"REDIS_URL": url})) for url in urls) == [0, 0, 1]
