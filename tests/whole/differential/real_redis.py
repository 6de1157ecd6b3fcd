"""Runs a real Redis on its own Unix socket during the tests, and connects to it with RESP3."""

from __future__ import annotations

import os
import shutil
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from typing import Final

from tests.support.programs import do_without
from tests.support.project import ROOT
from tests.whole.differential.resp3 import Answer, Incomplete, read_reply
from tfraft.store import MAX_VALUE_BYTES

VERSION: Final = "7.4"
"""Error texts differ between versions; we promise the replies of this one."""
PREFIX: Final = "build/redis"
INSTALL: Final = f"micromamba create -y -p ./{PREFIX} -c conda-forge redis-server={VERSION}"
START_LIMIT_S: Final = 60.0
STOP_LIMIT_S: Final = 60.0

Command = list[bytes]


def find_redis() -> str:
    """The path of a redis-server of our version: in REDIS_SERVER, below build/, or on PATH.

    Without one, the test is skipped. On CI it fails instead."""
    named = os.environ.get("REDIS_SERVER")
    places = [named] if named else [str(ROOT / PREFIX / "bin" / "redis-server"), "redis-server"]
    versions = {program: _version_of(program) for program in map(shutil.which, places) if program is not None}
    for program, version in versions.items():
        if version.startswith(VERSION + "."):
            return program
    found = " and ".join(f"{version} in {program}" for program, version in versions.items()) or "none"
    text = f"NOT COMPARED WITH REDIS: expected redis-server {VERSION}, found {found}. Set REDIS_SERVER, or: {INSTALL}"
    return do_without(text)


@cache
def _version_of(program: str) -> str:
    printed = subprocess.run([program, "--version"], capture_output=True, text=True, check=False, timeout=60).stdout
    return printed.partition("v=")[2].partition(" ")[0] or "no version"


@contextmanager
def running_redis(program: str) -> Iterator[Path]:
    """Run a Redis without persistence, with our maximum string size. Yields the path of its socket."""
    with tempfile.TemporaryDirectory(prefix="redis-") as directory:  # Its path is short enough for a socket.
        path = Path(directory, "socket")
        settings = {
            "--port": "0",
            "--unixsocket": str(path),
            "--dir": directory,
            "--save": "",
            "--appendonly": "no",
            "--databases": "16",
            "--enable-debug-command": "yes",
            "--slowlog-log-slower-than": "-1",  # On a busy machine any command may be slow.
            "--proto-max-bulk-len": str(MAX_VALUE_BYTES),
        }
        command = [program, *(word for setting in settings.items() for word in setting)]
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
        try:
            _wait_until_it_listens(process, path)
            yield path
        finally:
            process.terminate()
            try:
                process.wait(STOP_LIMIT_S)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()


def _wait_until_it_listens(process: subprocess.Popen[bytes], path: Path) -> None:
    deadline = time.monotonic() + START_LIMIT_S
    while process.poll() is None and time.monotonic() < deadline:
        with socket.socket(socket.AF_UNIX) as attempt:
            if attempt.connect_ex(str(path)) == 0:
                return
        time.sleep(0.01)
    raise AssertionError(f"redis-server does not listen; its exit code is {process.poll()}")


class Connection:
    """A connection to Redis in RESP3, which returns unprocessed replies."""

    def __init__(self, path: Path) -> None:
        self._socket = socket.socket(socket.AF_UNIX)
        self._socket.settimeout(60)
        self._socket.connect(str(path))
        self._buffer = b""
        self.call([b"HELLO", b"3"])

    def close(self) -> None:
        self._socket.close()

    def call(self, command: Command) -> Answer:
        """The reply to a command."""
        return self.call_all([command])[0]

    def call_all(self, commands: Iterable[Command]) -> list[Answer]:
        """The replies to commands that are sent together."""
        encoded = [_encode(command) for command in commands]
        self._socket.sendall(b"".join(encoded))
        return [self._next() for _ in encoded]

    def pushed(self) -> bytes:
        """The messages that this subscriber has got since the last call."""
        self._socket.sendall(_encode([b"PING"]))
        received = b""
        while not received.endswith(b"+PONG\r\n"):
            arrived = self._socket.recv(1 << 16)
            assert arrived, "Redis closed the connection"
            received += arrived
        return received.removesuffix(b"+PONG\r\n")

    def now_ms(self) -> int:
        """The time of Redis in milliseconds since 1970."""
        return milliseconds(self.call([b"TIME"]))

    def _next(self) -> Answer:
        while True:
            try:
                answer, end = read_reply(self._buffer)
            except Incomplete:
                arrived = self._socket.recv(1 << 16)
                assert arrived, "Redis closed the connection"
                self._buffer += arrived
            else:
                self._buffer = self._buffer[end:]
                return answer


def milliseconds(time: Answer) -> int:
    """The reply to TIME in milliseconds since 1970."""
    seconds, microseconds = (int(member.text) for member in time.members)
    return seconds * 1000 + microseconds // 1000


def _encode(command: Command) -> bytes:
    return b"*%d\r\n%b" % (len(command), b"".join(b"$%d\r\n%b\r\n" % (len(word), word) for word in command))
