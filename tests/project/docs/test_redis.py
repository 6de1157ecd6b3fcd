"""What docs/redis.md and its reference show is what redis-cli shows, at three servers."""

import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, closing
from pathlib import Path

import pexpect
import pytest

from tests.project.docs.blocks import BLOCKS, changed
from tests.project.docs.served import ports, served
from tests.support.programs import needs_program
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site, eventually

pytestmark = pytest.mark.process

SHOWN = [block.text for block in BLOCKS if block.page in ("docs/redis.md", "docs/reference/redis.md")]
TYPED = re.compile(r"^(?P<prompt>127\.0\.0\.1:(?P<port>\d+)>) (?P<line>.*)\n(?P<seen>(?:(?!127\.).*\n)*)", re.MULTILINE)


def redis_cli(port: str) -> pexpect.spawn[str]:
    """A person with redis-cli, at a terminal that can do nothing and so gets the text alone."""
    words = ["TERM=dumb", "redis-cli", "-p", port]
    return pexpect.spawn("env", words, encoding="utf-8", echo=False, timeout=int(DEADLINE_S))


def play(text: str) -> Iterator[str]:
    """Type what a block says, and wait for what it shows; gives the number of each session that is opened."""
    with ExitStack() as stack:
        ports = {typed["port"] for typed in TYPED.finditer(text)}
        clients = {port: stack.enter_context(closing(redis_cli(port))) for port in ports}
        for typed in TYPED.finditer(text):
            client = clients[typed["port"]]
            client.expect_exact(typed["prompt"])
            client.sendline(typed["line"])
            if typed["line"] == "SESSION OPEN":
                client.expect(r"\(integer\) (\d+)\r")
                assert isinstance(client.match, re.Match)
                yield client.match[1]
            else:
                for line in typed["seen"].splitlines():
                    client.expect_exact(f"{line}\r")


@needs_program("redis-cli")
def test_each_line_of_the_page_is_answered_as_the_page_says(tmp_path: Path) -> None:
    """A session has another number here than in the page."""
    session = told = re.findall(r"SESSION USE (\d+)", "".join(SHOWN))[0]
    with served(tmp_path) as site:
        for text in filter(TYPED.match, SHOWN):
            changes = ports(site) | {f"SESSION USE {told}": f"SESSION USE {session}"}
            for number in play(changed(text, changes)):
                session = number


def test_start_and_serve_tell_the_ports_as_the_page_says(tmp_path: Path) -> None:
    """`start` takes others where these are taken."""
    text = "".join(text for text in SHOWN if not TYPED.match(text))
    with Site(tmp_path) as site:
        server = site.found("n1", "--resp-listen", site.address("redis of n1"))
        by_start, by_serve = changed(text, ports(site)).splitlines()
        eventually(lambda: server.says(by_serve), f"{by_serve!r} in the log")
        words = [sys.executable, "-m", "tfraft", "start"]
        done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, text=True, env=site.environ)
    assert re.sub(r"\d+", "#", by_start) in re.sub(r"\d+", "#", done.stderr)
