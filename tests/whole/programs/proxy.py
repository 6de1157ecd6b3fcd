"""HAProxy in front of the nodes, with the configuration that docs/queues.md prints."""

import re
import shutil
import socket
import ssl
import subprocess
import time
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from functools import partial
from http.client import HTTPConnection, HTTPSConnection
from pathlib import Path

from tests.project.docs.blocks import BLOCKS, changed, the_block
from tfraft.testing.chaos.server_process import death_with_parent

START_S = 60


def haproxy_program() -> str | None:
    return shutil.which("haproxy") or shutil.which("haproxy", path="/usr/sbin")


def serve_line(number: int, *, tls: bool) -> str:
    """The command of the page for the server with this number."""
    lines = [one.text for one in BLOCKS if one.page == "docs/queues.md" and one.text.startswith("tf-raft serve")]
    (line,) = (line for line in lines if ("--tls-ca" in line) == tls)
    return changed(line, {"n1": f"n{number}", "listen 10.0.0.1": f"listen 10.0.0.{number}"})


def printed_configuration(*, tls: bool) -> str:
    """The file of the page; with `tls`, one line is replaced as the page says."""
    text = the_block("docs/queues.md", "listen ").text
    line = the_block("docs/queues.md", "    default-server ").text
    return re.sub(r" +default-server .*\n", line, text) if tls else text


def configuration(address: str, nodes: Sequence[tuple[str, str]], *, tls: bool = False) -> str:
    """That of the page with other addresses. Each node has one for Redis clients, and one for HTTP."""
    changes = {"bind 127.0.0.1:6379": f"bind {address}"}
    for number, (redis, http) in enumerate(nodes, 1):
        changes[f"10.0.0.{number}:6379 check port 7070"] = f"{redis} check port {http.rpartition(':')[2]}"
    text = changed(printed_configuration(tls=tls), changes)
    assert all(new in text for new in changes.values()), "only addresses of this machine may remain"
    return text


@contextmanager
def running_proxy(
    folder: Path, nodes: Sequence[tuple[str, str]], *, tls: bool = False, log_checks: bool = False
) -> Iterator[str]:
    """Run HAProxy for these nodes, with its files in `folder`. Yields its address."""
    program = haproxy_program()
    assert program, "HAProxy is needed (Debian: haproxy)"
    for _, http in nodes:
        _ask_if_ready(http, tls=tls)
    with socket.socket() as reserved, (folder / "haproxy.log").open("ab") as log:
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reserved.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{reserved.getsockname()[1]}"
        logging = "    option log-health-checks\n" if log_checks else ""
        (path := folder / "haproxy.cfg").write_text(configuration(address, nodes, tls=tls) + logging)
        process = subprocess.Popen([*death_with_parent(), program, "-db", "-f", path], stdout=log, stderr=log)
        try:
            _wait_until_it_listens(process, reserved.getsockname())
            yield address
        finally:
            process.kill()
            process.wait()


def _ask_if_ready(address: str, *, tls: bool) -> None:
    """The first answer of a node can take longer than HAProxy waits, which would then begin with another node."""
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    kind = partial(HTTPSConnection, context=context) if tls else HTTPConnection
    with closing(kind(address, timeout=START_S)) as connection:
        connection.request("GET", "/readyz")
        connection.getresponse().read()


def _wait_until_it_listens(process: subprocess.Popen, address: tuple[str, int]) -> None:
    deadline = time.monotonic() + START_S
    while process.poll() is None and time.monotonic() < deadline:
        with socket.socket() as attempt:
            if attempt.connect_ex(address) == 0:
                return
        time.sleep(0.02)
    raise AssertionError(f"HAProxy does not listen; its exit code is {process.poll()}")
