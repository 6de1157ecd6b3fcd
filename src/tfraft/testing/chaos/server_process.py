"""A server under test: a process of `tf-raft serve` that can be killed, stopped and restarted."""

import asyncio
import os
import shutil
import signal
import sys
from asyncio.subprocess import DEVNULL, Process
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import field
from pathlib import Path
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.errors import Unavailable
from tfraft.support.record import record

STOP_TIMEOUT_S: Final = 20.0
"""A server that takes longer than this to stop is taken to hang, and is killed."""
LAST_LINES_BYTES: Final = 8192
"""How much of the end of a log is read to find its last line."""


@record
class LaunchOptions:
    """How to start a process: with the command `prefix` before it, and with additional environment variables."""

    prefix: tuple[str, ...] = ()
    environ: Mapping[str, str] = field(default_factory=dict)


PLAIN: Final = LaunchOptions()


class ServerProcess:
    """A server started by `tf-raft serve` with `options`. Its output is appended to `log` at every start."""

    def __init__(self, server_id: ServerId, options: Sequence[str], log: Path) -> None:
        self.server_id = server_id
        self.log = log
        self._options = tuple(options)
        self._process: Process | None = None

    @property
    def is_running(self) -> bool:
        """Whether its process exists; it may be paused."""
        return self._process is not None and self._process.returncode is None

    @property
    def pid(self) -> int:
        """The id of its process, which must exist."""
        assert self._process is not None, f"{self.server_id} was never started"
        return self._process.pid

    @property
    def exit_code(self) -> int | None:
        """The exit code of the server's last process; None if that process is still running."""
        return None if self._process is None else self._process.returncode

    async def start(self, launch_options: LaunchOptions = PLAIN, *options: str) -> None:
        """Start the process, with additional `options` this time. It may not be listening yet when this returns."""
        assert not self.is_running, f"{self.server_id} runs"
        serve = [sys.executable, "-P", "-m", "tfraft", "serve", *self._options, *options]
        command = [*death_with_parent(), *launch_options.prefix, *serve]
        with self.log.open("ab") as log:
            self._process = await asyncio.create_subprocess_exec(
                *command,
                stdin=DEVNULL,
                stdout=DEVNULL,
                stderr=log,
                env={**environ_without_settings(), **launch_options.environ},
                # Ctrl-C must reach only our own process.
                start_new_session=True,
            )

    def expect_running(self) -> None:
        """Raise Unavailable, with the last line of its log, if the process has ended."""
        if not self.is_running:
            raise Unavailable(f"{self.server_id} has ended with {self.exit_code}: {self.last_log_line()}")

    def send(self, signal_number: int) -> None:
        """Send a signal to the process, if it still exists."""
        with suppress(ProcessLookupError):
            if self._process is not None:
                self._process.send_signal(signal_number)

    async def wait_for_exit(self) -> int:
        """Wait for the end of the process; returns its exit code."""
        assert self._process is not None, f"{self.server_id} was never started"
        return await self._process.wait()

    async def kill(self) -> None:
        """Kill the process, even if it is paused, and wait for its end."""
        if self._process is not None:
            self.send(signal.SIGKILL)
            await self._process.wait()

    async def stop(self) -> int:
        """Stop the process cleanly; returns its exit code. After a timeout it is killed."""
        self.send(signal.SIGTERM)
        try:
            async with asyncio.timeout(STOP_TIMEOUT_S):
                return await self.wait_for_exit()
        except TimeoutError:
            await self.kill()
            return -signal.SIGKILL

    def last_log_line(self) -> str:
        """The last line of its log."""
        with suppress(OSError), self.log.open("rb") as log:
            size = log.seek(0, os.SEEK_END)
            log.seek(max(0, size - LAST_LINES_BYTES))
            text = log.read().decode(errors="replace")
            return text.rstrip().split("\n")[-1]
        return ""


def death_with_parent() -> tuple[str, ...]:
    """The prefix for commands that must not outlive this process, however it ends; empty if setpriv is missing."""
    return ("setpriv", "--pdeathsig", "KILL", "--") if shutil.which("setpriv") else ()


def environ_without_settings() -> dict[str, str]:
    """Our environment without TFRAFT_ variables, which must not affect the servers."""
    return {name: value for name, value in os.environ.items() if not name.startswith("TFRAFT_")}
