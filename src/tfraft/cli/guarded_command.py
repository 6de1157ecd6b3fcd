"""Runs the command of `tf-raft lock` on Linux and macOS, below a guard that stops it in time (see `lock_guard.py`)."""

import asyncio
import os
import signal
import socket
import sys
import time
from collections.abc import Sequence
from contextlib import suppress
from signal import SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGWINCH
from subprocess import Popen
from typing import Final

from tfraft.cli import lock_guard
from tfraft.cli.exit_codes import CANNOT_RUN, ExitCode
from tfraft.client.locking.leases import AsyncLease
from tfraft.support.system.own_process import environment_for_others

_PASSED_ON: Final = (SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2, SIGWINCH)


async def run_holding(lease: AsyncLease, program: Sequence[str], grace_s: float) -> tuple[int, str]:
    """Run the program while the lease lasts, and wait until all its processes have ended.

    Returns the exit code, and an error message, which is empty if there was no error."""
    guard = _Guard(lease, grace_s)
    loop = asyncio.get_running_loop()
    # Install the handlers before the start, so that no signal is missed. The loop calls them only after the start.
    for number in _PASSED_ON:
        if signal.getsignal(number) is not signal.SIG_IGN:
            loop.add_signal_handler(number, guard.send, b"signal %d" % number)
    loop.add_signal_handler(signal.SIGTSTP, lambda: None)  # Ignore Ctrl-Z, which would stop us from renewing the lease.
    guard.start(program)
    ended: asyncio.Future[object] = asyncio.ensure_future(asyncio.to_thread(guard.read_reports))
    lost: asyncio.Future[object] = asyncio.create_task(lease.lost())
    while not ended.done() and guard.extend():
        await asyncio.wait([ended, lost], timeout=grace_s / 4, return_when=asyncio.FIRST_COMPLETED)
    lost.cancel()
    await guard.stop(ended)
    if left := guard.reports.get(b"left"):
        return ExitCode.COMMAND_FAILED, f"these processes of the command still run: {' '.join(map(str, left))}"
    match guard.reports:
        case {b"exited": [code]}:
            # A negative code is the number of a signal, which shells report as 128 + N.
            exit_code = code if code >= 0 else 128 - code
            return exit_code, ""
        case {b"failed": [error]}:
            return CANNOT_RUN, f"{program[0]}: {os.strerror(error)}"
    cause = "the parent process of the command was killed" if guard.was_killed else "the lock was lost"
    return ExitCode.COMMAND_FAILED, f"{cause}, so the command was stopped"


class _Guard:
    """The process that runs the command, and stops it before `lease` ends (see `lock_guard.py`)."""

    def __init__(self, lease: AsyncLease, grace_s: float) -> None:
        self._lease = lease
        self._grace_s = grace_s
        self._channel, self._other_end = socket.socketpair()
        self.reports: dict[bytes, list[int]] = {}
        """The lines that the guard has sent: the numbers of each line, by its first word."""
        self.was_killed = False

    def start(self, program: Sequence[str]) -> None:
        """Start the guard. It starts the command after the first `extend`."""
        lock_guard.adopt_orphans()  # In case the guard is killed.
        with self._other_end as end:
            end.set_inheritable(True)
            words = [sys.executable, "-IS", lock_guard.__file__, str(end.fileno()), str(self._grace_s), *program]
            environment = environment_for_others()
            environment["TFRAFT_LOCK_TOKEN"] = str(self._lease.token)
            self._process = Popen(words, env=environment, start_new_session=True, close_fds=False)
        self.extend()

    def extend(self) -> bool:
        """Let the command run for the remaining time of the lease. Returns whether any time remains."""
        now = time.monotonic()
        remaining_s = self._lease.remaining_s
        if remaining_s:
            self.send(b"until %f" % (now + remaining_s))
        return remaining_s > 0

    def send(self, line: bytes) -> None:
        """Send a line, unless the guard has ended or does not read."""
        with suppress(OSError):
            self._channel.send(line + b"\n", socket.MSG_DONTWAIT)

    def read_reports(self) -> None:
        """Store the guard's lines in `reports`. Blocks until the guard has ended."""
        with suppress(ConnectionError), self._channel.makefile("rb") as lines:
            for line in lines:
                word, *numbers = line.split()
                self.reports[word] = [int(number) for number in numbers]

    async def stop(self, ended: asyncio.Future[object]) -> None:
        """Let the guard stop the remaining processes of the command. If the guard is killed or frozen, we stop them."""
        gone_by = time.monotonic() + self._grace_s
        with suppress(OSError):
            self._channel.shutdown(socket.SHUT_WR)
        await asyncio.wait([ended], timeout=self._grace_s + 2 * lock_guard.KILLING_S)
        if not ended.done():
            self._process.kill()
        await ended
        self._channel.close()
        guard_exit_code = await asyncio.to_thread(self._process.wait)
        if guard_exit_code != 0:
            self.was_killed = self._lease.remaining_s > 0
            (session,) = self.reports.get(b"started", [-1])
            self.reports[b"left"] = await asyncio.to_thread(lock_guard.stop, session, gone_by)
