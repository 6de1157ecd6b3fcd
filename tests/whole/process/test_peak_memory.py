"""Clients with large values need little memory of a server, and give it back, with and without TLS."""

import json
import re
import signal
import socket
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest

from tests.adapters.network.http2_frames import incomplete_call
from tests.adapters.network.tcp_lab import WELCOME, hello
from tests.resp.resp_lab import request
from tests.support.server_processes import CALM, eventually
from tests.support.systems import needs_linux
from tests.support.tls_site import OptionalTlsSite, with_and_without_tls
from tfraft.adapters.network import raft_pb2 as pb
from tfraft.adapters.network.raft_pb2_grpc import RaftNodeStub
from tfraft.adapters.network.tcp.frames import FrameKind, frame
from tfraft.store import codec

pytestmark = [pytest.mark.process, needs_linux("memory is measured with /proc and glibc"), with_and_without_tls]

MIB = 1 << 20
LIMIT_BYTES = 200 * MIB
CLIENTS = 100
VALUE = b"x" * (8 * MIB)
SMALLER_VALUE = VALUE[: MIB - 1000]
"""It fits into an HTTP request."""
IDLE_CONNECTION_BYTES = 100 * 1024
NOISE_BYTES = 8 * MIB


@pytest.fixture
def site(tmp_path, uses_tls):
    with OptionalTlsSite(tmp_path, uses_tls) as site:
        yield site


@pytest.fixture
def server(site):
    ports = "--resp-listen", site.address("redis"), "--http-listen", site.address("http")
    server = site.found("n1", CALM, *ports, f"--max-memory-bytes={LIMIT_BYTES}")
    server.wait_until_it_leads()
    return server


@pytest.fixture
def observer(site, server):
    """A client that measures the memory. Its connection stays open."""
    with site.redis_client() as client:
        yield client


@pytest.fixture
def used_before(site, observer):
    """The memory in use with the keys `large` and `smaller`, once the server has loaded its code for HTTP."""
    observer.mset({"large": VALUE, "smaller": SMALLER_VALUE})
    with site.connect("http") as connection:
        ask_over_http(site, connection, "GET", "missing")
    return used_bytes(observer)


def used_bytes(observer):
    return observer.info("memory")["used_memory"]


def wait_for_memory(observer, max_bytes):
    eventually(lambda: used_bytes(observer) <= max_bytes + NOISE_BYTES, "the memory to be given back")


def peak_bytes(server):
    status = Path(f"/proc/{server.process.pid}/status").read_text()
    return 1024 * int(re.search(r"VmHWM:\s*(\d+) kB", status)[1])


def first_line_of_reply(connection, *parts):
    """Send the parts of a request, and read the whole reply."""
    with connection.makefile("rb") as replies:
        for part in parts:
            connection.sendall(part)
        line = replies.readline()
        if line.startswith(b"$") and int(line[1:]) >= 0:
            replies.read(int(line[1:]) + 2)
        return line


def read_http_body(connection):
    with connection.makefile("rb") as response:
        head = b""
        while (line := response.readline()).strip():
            head += line
        assert head.startswith(b"HTTP/1.1 200"), head
        return response.read(int(re.search(rb"content-length: (\d+)", head)[1]))


def http_request(site, connection, *words):
    """The request for a command. Its token is read over `connection`."""
    host = f"Host: {site.address('http')}\r\n"
    connection.sendall(f"GET / HTTP/1.1\r\n{host}\r\n".encode())
    token = re.search(r'name="tfraft-token" content="([^"]*)"', read_http_body(connection).decode())[1]
    body = json.dumps({"command": words})
    headers = f"{host}X-Tfraft-Token: {token}\r\nContent-Length: {len(body)}\r\n"
    return f"POST /v1/commands HTTP/1.1\r\n{headers}\r\n{body}".encode()


def ask_over_http(site, connection, *words):
    connection.sendall(http_request(site, connection, *words))
    return read_http_body(connection)


# --- Many clients at once ---


def test_crowd_that_writes_and_reads_large_values_stays_within_twice_the_limit(site, server, observer):
    def ask(*parts):
        with site.connect("redis") as connection:
            return first_line_of_reply(connection, *parts)

    def write(number):
        return ask(b"*3\r\n$3\r\nSET\r\n$2\r\n%02d\r\n$%d\r\n" % (number, len(VALUE)), VALUE, b"\r\n")

    with ThreadPoolExecutor(CLIENTS) as clients:
        replies = list(clients.map(write, range(CLIENTS)))
        assert {reply.split()[0] for reply in replies} == {b"+OK", b"-OOM"}
        used_before_reads = used_bytes(observer)
        read = request("GET", b"%02d" % replies.index(b"+OK\r\n"))
        assert set(clients.map(ask, [read] * CLIENTS)) == {b"$%d\r\n" % len(VALUE)}
    assert peak_bytes(server) <= 2 * LIMIT_BYTES
    wait_for_memory(observer, used_before_reads)
    observer.flushall()
    eventually(lambda: ask(request("SET", "a", "1")) == b"+OK\r\n", "writes to be accepted")


def test_crowd_that_reads_no_http_replies_needs_memory_for_only_a_few(site, server, observer, used_before):
    with ExitStack() as stack:
        connections = [stack.enter_context(site.connect("http")) for _ in range(60)]
        ask = http_request(site, connections[0], "GET", "large")
        for connection in connections:
            connection.sendall(ask)
        assert {connection.recv(12) for connection in connections} <= {b"HTTP/1.1 200", b"HTTP/1.1 503"}
    assert peak_bytes(server) <= 3 * LIMIT_BYTES
    wait_for_memory(observer, used_before)


# --- Connections that stay open ---


def redis_reader(site, stack):
    connection = stack.enter_context(site.connect("redis"))
    assert first_line_of_reply(connection, request("GET", "smaller")) == b"$%d\r\n" % len(SMALLER_VALUE)


def redis_sender(site, stack):
    connection = stack.enter_context(site.connect("redis"))
    assert first_line_of_reply(connection, request("ECHO", SMALLER_VALUE)) == b"$%d\r\n" % len(SMALLER_VALUE)


def python_reader(site, stack):
    assert stack.enter_context(site.python_client()).get("smaller") == SMALLER_VALUE


def python_sender(site, stack):
    assert not stack.enter_context(site.python_client()).execute("SISMEMBER", "missing", SMALLER_VALUE)


def ask_over_grpc(channel, *words):
    return RaftNodeStub(channel).clientQuery(pb.ClientQuery(query=codec.encode(list(words)))).response


def grpc_reader(site, stack):
    assert SMALLER_VALUE in ask_over_grpc(stack.enter_context(site.grpc_channel()), b"GET", b"smaller")


def grpc_sender(site, stack):
    assert ask_over_grpc(stack.enter_context(site.grpc_channel()), b"SISMEMBER", b"missing", SMALLER_VALUE) == b":0\r\n"


def http_reader(site, stack):
    assert SMALLER_VALUE in ask_over_http(site, stack.enter_context(site.connect("http")), "GET", "smaller")


def http_sender(site, stack):
    ask_over_http(site, stack.enter_context(site.connect("http")), "SISMEMBER", "missing", SMALLER_VALUE.decode())


@pytest.mark.parametrize(
    "client",
    [redis_reader, redis_sender, python_reader, python_sender, grpc_reader, grpc_sender, http_reader, http_sender],
)
def test_idle_connection_keeps_no_memory_for_its_large_value(site, observer, used_before, client):
    count = 50
    with ExitStack() as stack:
        for _ in range(count):
            client(site, stack)
        wait_for_memory(observer, used_before + count * IDLE_CONNECTION_BYTES)
    wait_for_memory(observer, used_before)
    assert observer.set("a", 1)


# --- Clients that leave in the middle ---


def leave_after_sending(connection, data):
    """Return once the server has read the data and closed the connection."""
    connection.sendall(data)
    connection.shutdown(socket.SHUT_WR)
    with suppress(ConnectionError):
        while connection.recv(MIB):
            pass


def in_redis_request(site):
    with site.connect("redis") as connection:
        leave_after_sending(connection, request("SET", "key", VALUE)[:-10])


def in_redis_reply(site):
    with site.connect("redis") as connection:
        connection.sendall(3 * request("GET", "large"))
        assert connection.recv(1) == b"$"


def in_redis_transaction(site):
    with site.connect("redis") as connection:
        assert first_line_of_reply(connection, request("MULTI")) == b"+OK\r\n"
        assert first_line_of_reply(connection, request("SET", "key", VALUE)) == b"+QUEUED\r\n"


def in_redis_wait(site):
    with site.connect("redis") as connection:
        leave_after_sending(connection, request("BLPOP", "missing", "0") + request("SET", "key", VALUE))


def in_frame(site):
    with site.connect("n1") as connection:
        connection.sendall(hello())
        assert connection.recv(len(WELCOME)) == WELCOME
        leave_after_sending(connection, frame(FrameKind.REQUEST, VALUE)[:-10])


def in_grpc_request(site):
    with site.connect("n1") as connection:
        leave_after_sending(connection, incomplete_call("clientQuery", SMALLER_VALUE))


def in_http_request(site):
    with site.connect("http") as connection:
        leave_after_sending(connection, http_request(site, connection, "SET", "key", SMALLER_VALUE.decode())[:-10])


def in_http_reply(site):
    with site.connect("http") as connection:
        connection.sendall(http_request(site, connection, "GET", "large"))
        assert connection.recv(1) == b"H"


@pytest.mark.parametrize(
    "leave",
    [
        in_redis_request,
        in_redis_reply,
        in_redis_transaction,
        in_redis_wait,
        in_frame,
        in_grpc_request,
        in_http_request,
        in_http_reply,
    ],
)
def test_client_that_leaves_in_the_middle_gives_its_memory_back(site, observer, used_before, leave):
    for _ in range(30):
        leave(site)
    wait_for_memory(observer, used_before)
    assert observer.set("a", 1)


# --- Links between servers ---


def test_leader_keeps_less_than_half_of_the_writes_that_a_paused_follower_has_missed(site):
    """While it tries to send a snapshot, it postpones the next one. Its log then holds up to 66 of these values."""
    options = CALM, f"--snapshot-log-bytes={8 * MIB}", "--watch-history-bytes=1"
    site.found("n1", "--resp-listen", site.address("redis"), *options).wait_until_it_leads()
    followers = [site.serve(name, "--join", site.address("n1"), *options) for name in ("n2", "n3")]
    eventually(lambda: all(follower.says("is now a voter") for follower in followers), "three voters")
    followers[0].process.send_signal(signal.SIGSTOP)
    with site.redis_client() as client:
        used_before = used_bytes(client)
        for _ in range(300):
            client.set("key", SMALLER_VALUE)
        wait_for_memory(client, used_before + 140 * MIB)
