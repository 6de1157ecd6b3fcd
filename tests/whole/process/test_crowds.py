"""Clients cannot use up what the servers need: the places at their port, and the open files of the process."""

import socket
from contextlib import ExitStack, suppress

import grpc
import pytest

from tests.adapters.network.tcp_lab import hello
from tests.support.certificates import of_server
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import CALM, Site
from tests.support.systems import needs_linux
from tfraft.adapters.network import raft_pb2 as pb
from tfraft.adapters.network.raft_pb2_grpc import RaftNodeStub
from tfraft.adapters.network.wire.names import host_of
from tfraft.server.config.addresses import port_of

resource = pytest.importorskip("resource", reason="needs Linux or macOS: Windows has no resource")

pytestmark = pytest.mark.process

FILES = 512
"""The limit of open files of n1. Each crowd is larger than its share."""


def serve_with_few_files(site, *options):
    """Start n1. It opens a new file for every few writes."""
    ports = ("--resp-listen", site.address("redis"), "--http-listen", site.address("http"))
    server = site.found("n1", CALM, "--snapshot-log-entries=2", *ports, *options)
    resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE, (FILES, FILES))
    server.wait_until_it_leads()
    return server


def crowd(stack, address, count, first_bytes=b""):
    """Open this many connections, and keep those that the server does not close."""
    for _ in range(count):
        connection = stack.enter_context(socket.create_connection((host_of(address), port_of(address)), DEADLINE_S))
        with suppress(ConnectionError):
            connection.sendall(first_bytes)
            if first_bytes:
                connection.recv(1)


def grpc_crowd(stack, address, count):
    """Open this many gRPC connections, as the Python client does. Each takes three files of the server."""
    for _ in range(count):
        channel = stack.enter_context(grpc.insecure_channel(address, [("grpc.use_local_subchannel_pool", 1)]))
        RaftNodeStub(channel).identify(pb.Identify(), timeout=DEADLINE_S)


@needs_linux("limits of another process")
def test_peer_and_operator_get_in_while_clients_fill_all_ports(tmp_path):
    with Site(tmp_path) as site, ExitStack() as stack:
        serve_with_few_files(site)
        grpc_crowd(stack, site.address("n1"), FILES // 4)
        crowd(stack, site.address("n1"), FILES // 4, hello())
        crowd(stack, site.address("redis"), FILES, b"PING\r\n")
        crowd(stack, site.address("http"), FILES // 2)
        site.serve("n2", "--join", site.address("n1"), CALM)
        site.wait_for_voters("n1", "n2")
        assert site.tf_raft("prompt", at="n1", script="INCR a\n" * 10).stdout.split()[-1] == "10"
        assert site.tf_raft("status", at="n1").returncode == 0
        assert "2 of 2 voters work together" in site.tf_raft("doctor", at="n1").stdout


@needs_linux("limits of another process")
@pytest.mark.parametrize("port", ["n1", "redis", "http"])
def test_connections_without_a_tls_handshake_leave_files_for_the_log(tmp_path, port):
    of_server(tmp_path)
    files = {"ca": "n1-ca.crt", "cert": "n1.crt", "key": "n1.key"}
    tls = [f"--tls-{option}={tmp_path / file}" for option, file in files.items()]
    with Site(tmp_path) as site, ExitStack() as stack:
        serve_with_few_files(site, *tls)
        crowd(stack, site.address(port), FILES + 100)
        done = site.tf_raft("prompt", *tls, at="n1", script="INCR a\n" * 10)
        assert (done.stdout.split()[-1:], done.stderr) == (["10"], "")
