"""The first steps of docs/queues.md: its line for the servers, and its configuration of HAProxy."""

import shlex
import signal
import socket
from contextlib import ExitStack

import pytest
import redis
from redis.backoff import ConstantBackoff
from redis.retry import Retry

from tests.project.docs.blocks import changed
from tests.support.programs import needs_program
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site
from tests.whole.programs.proxy import running_proxy, serve_line

pytestmark = [pytest.mark.process, needs_program("haproxy")]

NUMBERS = (1, 2, 3)


def started_nodes(site):
    """Start the servers of the page. Returns the address for Redis clients and that for HTTP of each."""
    local = {f"10.0.0.{n}:{port}": site.address(f"n{n}:{port}") for n in NUMBERS for port in (6379, 7070)}
    local |= {f"10.0.0.{n}:7001": site.address(f"n{n}") for n in NUMBERS}
    for n in NUMBERS:
        line = serve_line(n, tls=False)
        site.serve(f"n{n}", *shlex.split(changed(line[line.index("--resp-listen") :], local)))
    site.wait_for_voters("n1", "n2", "n3")
    return [(local[f"10.0.0.{n}:6379"], local[f"10.0.0.{n}:7070"]) for n in NUMBERS]


def test_one_address_outlasts_its_node_and_closes_connections_without_a_quorum(tmp_path):
    with Site(tmp_path) as site:
        nodes = started_nodes(site)
        retry = Retry(ConstantBackoff(0.1), 600)
        with running_proxy(tmp_path, nodes) as address, redis.from_url(f"redis://{address}", retry=retry) as client:
            client.set("job", "1")
            port = client.info("server")["tcp_port"]
            used = [node.endswith(f":{port}") for node, _ in nodes].index(True)
            site.servers[used].end(signal.SIGKILL)
            assert client.get("job") == b"1"
        site.servers[used - 1].end(signal.SIGKILL)
        last = redis.from_url(f"redis://{nodes[used - 2][0]}", socket_timeout=60)
        with last, pytest.raises(redis.ConnectionError, match="closed by server"):
            last.set("job", "2")


def ports_behind(address):
    """The ports of the nodes that answer ten connections which are opened at once."""
    host, _, port = address.rpartition(":")
    with ExitStack() as stack:
        clients = [stack.enter_context(socket.create_connection((host, int(port)), DEADLINE_S)) for _ in range(10)]
        for client in clients:
            client.sendall(b"INFO server\r\n")
        answers = [stack.enter_context(client.makefile("rb")) for client in clients]
        return {next(line for line in answer if line.startswith(b"tcp_port:")) for answer in answers}


@pytest.mark.slow
def test_simultaneous_connections_use_one_node(tmp_path):
    with Site(tmp_path) as site:
        nodes = started_nodes(site)
        with running_proxy(tmp_path, nodes) as address:
            assert [len(ports_behind(address)) for _ in range(20)] == [1] * 20
