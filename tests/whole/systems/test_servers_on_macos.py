"""Clusters, servers and embedded nodes on macOS."""

import subprocess
import sys

import pytest
import redis

from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site
from tests.support.systems import environ_of

pytestmark = pytest.mark.process


@pytest.fixture
def site(tmp_path):
    with Site(tmp_path) as site:
        site.environ = environ_of("macOS", site.environ)
        yield site


def printed_by(program, environ, *args, script=""):
    command = [sys.executable, "-c", program, *map(str, args)]
    done = subprocess.run(command, env=environ, input=script, capture_output=True, text=True, timeout=2 * DEADLINE_S)
    assert done.returncode == 0, done.stderr
    return done.stdout.split()


def redis_at(address):
    host, _, port = address.rpartition(":")
    return redis.Redis(host, int(port), socket_timeout=DEADLINE_S)


START = """
import sys
from tfraft.cli.main import main
from tfraft.clusters.local import ports

ports.FIRST_PORT = 20051  # Or the next free one. The connections of other tests could take a port from 50051 on.
sys.exit(main())
"""


@pytest.mark.parametrize("network", ["memory", "TCP", "RPC"])
def test_local_cluster_restarts_a_node_and_keeps_its_data(site, network):
    start = (START, site.environ, "start", network, "--data", site.path / "demo")
    printed_by(*start, script="SET a 1\nKILL n1\nSTART n1\n")
    assert printed_by(*start, script="GET a\n") == ["1"]


def test_server_answers_info_scripts_and_grpc_with_a_memory_limit(site):
    site.found("n1", "--resp-listen", site.address("redis"), "--max-memory-bytes", str(2**32))
    site.wait_for_leader("n1")
    with redis_at(site.address("redis")) as client:
        assert client.eval("return redis.call('INCR', 'a')", 0) == 1
        info = client.info()
    assert 10**7 < info["used_memory"] <= info["used_memory_peak"] < 2**32
    assert info["maxclients"] >= 5120  # Half of the open files, of which a process has 256 at first.
    assert site.tf_raft("backup", str(site.path / "backup"), at="n1").returncode == 0


EMBEDDED = """
import os, socket, sys, tfraft

def node():
    return tfraft.EmbeddedNode("n1", {"n1": sys.argv[1]}, data=sys.argv[2], timeout_s=60)

reading, writing = os.pipe()
with node() as first:
    print(first.connect().incr("a"), flush=True)
    started, tell = os.pipe()
    if (child := os.fork()) == 0:
        os.close(writing)
        os.write(tell, b".")
        os.read(reading, 1)
        os._exit(0)
    os.read(started, 1)
with node() as second:
    print(second.connect().incr("a"))
os.close(writing)
os.waitpid(child, 0)
"""


def test_forked_child_keeps_neither_the_directory_nor_the_port_of_an_embedded_node(site):
    assert printed_by(EMBEDDED, site.environ, site.address("n1"), site.data("n1")) == ["1", "2"]


def test_chaos_skips_the_faults_that_need_linux(site):
    listed = site.run("chaos", "--faults", "list").stdout
    assert listed.count("it needs Linux") == 2
