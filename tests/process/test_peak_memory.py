"""A crowd of clients with large values keeps a server within twice its memory limit."""

import re
import socket
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from tests.resp.resp_lab import request
from tests.support.server_processes import CALM, Site
from tests.support.systems import needs_linux

pytestmark = pytest.mark.process

MIB = 1 << 20
LIMIT_BYTES = 200 * MIB
CLIENTS = 100
VALUE = b"x" * (8 * MIB)


def first_line_of_reply(address, *parts):
    """Send the parts of a request, and read the whole reply."""
    host, _, port = address.rpartition(":")
    with socket.create_connection((host, int(port)), timeout=120) as connection, connection.makefile("rb") as replies:
        for part in parts:
            connection.sendall(part)
        line = replies.readline()
        if line.startswith(b"$") and int(line[1:]) >= 0:
            replies.read(int(line[1:]) + 2)
        return line


def peak_bytes(server):
    status = Path(f"/proc/{server.process.pid}/status").read_text()
    return 1024 * int(re.search(r"VmHWM:\s*(\d+) kB", status)[1])


@needs_linux("the peak is read from /proc")
def test_crowd_that_writes_and_reads_large_values_stays_within_twice_the_limit(tmp_path):
    with Site(tmp_path) as site, ThreadPoolExecutor(CLIENTS) as clients:
        address = site.address("redis")
        server = site.serve("n1", "--bootstrap", CALM, "--resp-listen", address, f"--max-memory-bytes={LIMIT_BYTES}")
        server.wait_until_it_leads()

        def write(number):
            start = b"*3\r\n$3\r\nSET\r\n$2\r\n%02d\r\n$%d\r\n" % (number, len(VALUE))
            return first_line_of_reply(address, start, VALUE, b"\r\n")

        replies = list(clients.map(write, range(CLIENTS)))
        assert {reply.split()[0] for reply in replies} == {b"+OK", b"-OOM"}
        read = request("GET", b"%02d" % replies.index(b"+OK\r\n"))
        lengths = set(clients.map(lambda _: first_line_of_reply(address, read), range(CLIENTS)))
        assert lengths == {b"$%d\r\n" % len(VALUE)}
        assert peak_bytes(server) <= 2 * LIMIT_BYTES
