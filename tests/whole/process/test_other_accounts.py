"""Each command keeps other accounts of the machine out of its ports, unless it gets --insecure."""

import asyncio
import os
import re
import subprocess
import sys
from contextlib import contextmanager
from urllib.parse import urlsplit

import pytest

import tfraft
from tests.support.accounts import REFUSAL, Stranger, needs_accounts
from tests.support.certificates import of_server
from tests.support.people import users_file
from tests.support.project import SOURCE
from tests.support.recorder import DEADLINE_S, run
from tests.support.server_processes import Site, eventually
from tests.tools.dashboard.test_proxy import TF_RAFT, serving
from tfraft.errors import NotLetIn
from tfraft.learn.course.syllabus import NODE

pytestmark = [
    pytest.mark.process,
    needs_accounts,
    pytest.mark.skipif(sys.platform != "linux" or os.geteuid() != 0, reason="only root can act as another account"),
]

with_and_without = pytest.mark.parametrize("option", [[], ["--insecure"]], ids=["default", "insecure"])


@pytest.fixture
def stranger(monkeypatch):
    return Stranger(monkeypatch)


@pytest.fixture
def site(tmp_path):
    with Site(tmp_path) as site:
        yield site


def first_line(stranger, address, request):
    with stranger.connect(address) as sock, sock.makefile("rb") as answer:
        sock.settimeout(DEADLINE_S)
        sock.sendall(request)
        return answer.readline().decode()


def redis_lets_in(stranger, address):
    reply = first_line(stranger, address, b"PING\r\n")
    assert reply.startswith(("+PONG", f"-DENIED {REFUSAL}"))
    return reply.startswith("+PONG")


def http_lets_in(stranger, address):
    _, status, *_ = first_line(stranger, address, b"GET / HTTP/1.0\r\n\r\n").split()
    assert status in ("200", "403")
    return status == "200"


def python_lets_in(stranger, address):
    async def story():
        async with stranger.proxy(address) as proxy:
            try:
                await asyncio.to_thread(lambda: tfraft.connect(proxy.address).close())
            except NotLetIn as error:
                return str(error)
            return ""

    refusal = run(story())
    assert not refusal or REFUSAL in refusal
    return not refusal


@contextmanager
def started(words, folder):
    """The addresses that `tf-raft start` prints for Redis and Python clients, once its cluster answers."""
    pipe = subprocess.PIPE
    command = [*TF_RAFT, "start", *words]
    with subprocess.Popen(command, cwd=folder, stdin=pipe, stdout=pipe, stderr=subprocess.STDOUT, text=True) as process:
        process.stdin.write("SET a 1\n")
        process.stdin.flush()
        printed = ""
        for line in process.stdout:
            printed += line
            if line == "OK\n":
                break
        yield "127.0.0.1:" + re.search(r"-p (\d+)", printed)[1], re.search(r'connect\("(.+?)"', printed)[1]


@with_and_without
@pytest.mark.parametrize("network", ["memory", "TCP", "RPC"])
def test_ports_of_start(network, option, stranger, tmp_path):
    with started([network, "1", "--allow-small", *option], tmp_path) as (redis, python):
        assert [redis_lets_in(stranger, redis), python_lets_in(stranger, python)] == [bool(option)] * 2


@with_and_without
@pytest.mark.parametrize(
    "words",
    ["start", "replay story.trace", "learn run", "learn debug node --scene figure-8", "learn check election --replay"],
)
def test_page_of_each_command(words, option, stranger, tmp_path):
    (tmp_path / "story.trace").write_bytes((SOURCE / "tools/dashboard/static/stories/split_vote.jsonl").read_bytes())
    if "node" in words:
        (tmp_path / "node.py").write_text(NODE.answer, encoding="utf-8")
    if "election" in words:
        subprocess.run([*TF_RAFT, "learn", "new", "election"], cwd=tmp_path, check=True, capture_output=True)
    with serving([*TF_RAFT, *words.split(), *option], tmp_path) as url:
        assert http_lets_in(stranger, urlsplit(url).netloc) is bool(option)


def serve_alone(site, *options):
    ports = ["--resp-listen", site.address("redis"), "--http-listen", site.address("http")]
    site.serve("n1", "--founders", site.address("n1"), *ports, *options).wait_until_it_leads()


@with_and_without
def test_ports_of_serve(option, stranger, site):
    serve_alone(site, *option)
    checks = {"n1": python_lets_in, "redis": redis_lets_in, "http": http_lets_in}
    assert [lets_in(stranger, site.address(name)) for name, lets_in in checks.items()] == [bool(option)] * 3


def test_redis_port_without_tls_refuses_another_account_although_there_are_certificates(stranger, site):
    of_server(site.path)
    files = {"--tls-ca": "n1-ca.crt", "--tls-cert": "n1.crt", "--tls-key": "n1.key"}
    serve_alone(site, "--no-resp-tls", *(f"{option}={site.path / name}" for option, name in files.items()))
    assert not redis_lets_in(stranger, site.address("redis"))


def test_server_of_another_account_cannot_join_a_server_with_users_and_logs_why(stranger, site):
    serve_alone(site, "--users", str(users_file(site.path / "users.toml")))

    async def story():
        async with stranger.proxy(site.address("n1")) as proxy:
            joining = site.serve("n2", "--join", proxy.address)
            await asyncio.to_thread(eventually, lambda: joining.says(REFUSAL), "the reason")
            joining.end()

    run(story())


@pytest.mark.parametrize("insecure", [False, True])
def test_port_of_an_embedded_node(insecure, stranger, site):
    with tfraft.EmbeddedNode("n1", f"n1={site.address('n1')}", data=site.data("n1"), insecure=insecure):
        assert python_lets_in(stranger, site.address("n1")) is insecure
