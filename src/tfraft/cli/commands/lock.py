"""The command `lock`: runs a program on one machine at a time."""

import asyncio
import logging
import os
import shutil
import signal
import socket
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from signal import SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGWINCH
from subprocess import Popen
from typing import Annotated, Final

import typer

from tfraft.adapters.network.access.credentials import Credentials
from tfraft.cli import lock_guard
from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.options import LOCAL_SERVER, Connect, Timeout, checked_timeout, command_option, with_credential_options
from tfraft.cli.signals import Signals
from tfraft.client.asynchronous import AsyncClient
from tfraft.client.locking.leases import AsyncLease
from tfraft.client.locking.locks import MAX_TTL_S
from tfraft.client.settings import CallSettings
from tfraft.clusters.remote import connection
from tfraft.clusters.remote.connect import open_connection
from tfraft.errors import LockNotAcquired, SettingError
from tfraft.server.addresses import addresses_in
from tfraft.system.own_process import environment_for_others
from tfraft.terminal.escapes import safe
from tfraft.terminal.streams import print_to_stderr

GRACE: Final = 0.2
"""The time between SIGTERM and SIGKILL, as a share of the time to live."""
MAX_GRACE_S: Final = 10.0
CANNOT_RUN: Final = 127
_PASSED_ON: Final = (SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2, SIGWINCH)

EPILOG = """
\b
Examples:
  tf-raft lock backup -- ./backup.sh --full        wait for the lock, then run the script
  tf-raft lock backup --wait 0 -- ./backup.sh      run it only if no other machine does now
  tf-raft lock job --wait 0 --at-least 30 -- ./job  in each machine's crontab: run it on one of them

\b
Exit codes: that of the command, or
  2 wrong arguments    3 no server answers    4 the cluster refused, or the lock was lost and the command stopped
  75 the lock was not free in time    127 the command cannot be run
"""


@with_credential_options
def command(
    name: Annotated[str, typer.Argument(metavar="NAME", help="The name of the lock.")],
    program: Annotated[list[str], typer.Argument(metavar="-- COMMAND", help="The command, with its arguments.")],
    *,
    connect: Connect = LOCAL_SERVER,
    ttl: Annotated[float, command_option("lock", "--ttl", "S", "The lock is free this long after a failure.")] = 10.0,
    wait: Annotated[
        float | None, command_option("lock", "--wait", "S", "Wait at most this long for the lock, not forever.")
    ] = None,
    at_least: Annotated[
        float,
        command_option("lock", "--at-least", "S", "When the command ends, keep the lock until S after its start."),
    ] = 0.0,
    timeout: Timeout = 10.0,
    credentials: Credentials,
) -> int:
    """The command gets signals and standard streams passed on, and the fencing token in TFRAFT_LOCK_TOKEN. If the lock
    cannot be renewed, all its processes get SIGTERM, and SIGKILL before the lock expires."""
    if not 1 <= ttl <= MAX_TTL_S:
        raise SettingError(f"--ttl must be a number of seconds from 1 to {MAX_TTL_S:,.0f}, not {ttl:g}")
    if wait is not None and not wait >= 0:
        raise SettingError(f"--wait must be a number of seconds of at least 0, not {wait:g}")
    if not 0 <= at_least <= MAX_TTL_S:
        raise SettingError(f"--at-least must be a number of seconds from 0 to {MAX_TTL_S:,.0f}, not {at_least:g}")
    addresses, settings = addresses_in(connect), CallSettings(checked_timeout(timeout))
    if shutil.which(program[0]) is None:
        return _failed(f"{program[0]}: command not found, or not executable", CANNOT_RUN)

    async def run() -> int:
        with _showing_warnings(connection.logger):  # The addresses may lead to several clusters.
            cluster, close = await open_connection(addresses, credentials, timeout)
        async with AsyncClient(cluster, settings, close) as client:
            holder = f"{socket.gethostname()} {os.getpid()}"
            try:
                async with client.lock(os.fsencode(name), ttl, wait_s=wait, value=holder) as lease:
                    free_at = time.monotonic() + at_least
                    code = await _run_holding(lease, program, min(GRACE * ttl, MAX_GRACE_S))
                    await _keep_until(free_at, lease)
                    return code
            except LockNotAcquired as error:
                return _failed(str(error), ExitCode.TRY_AGAIN)

    async def run_until_signal() -> int:
        with Signals() as signals:
            for number in ignored:  # As with nohup. The command inherits that.
                signal.signal(number, signal.SIG_IGN)
            with suppress(asyncio.CancelledError):
                return await run()
            return signals.ended_by or ExitCode.INTERRUPTED

    ignored = [number for number in _PASSED_ON if signal.getsignal(number) is signal.SIG_IGN]
    return asyncio.run(run_until_signal())


@contextmanager
def _showing_warnings(logger: logging.Logger) -> Iterator[None]:
    handler = logging.StreamHandler()
    handler.setFormatter(logging.Formatter("warning: %(message)s"))
    logger.addHandler(handler)
    try:
        yield
    finally:
        logger.removeHandler(handler)


async def _run_holding(lease: AsyncLease, program: Sequence[str], grace_s: float) -> int:
    """Run the program while the lease lasts. Returns the exit code, when none of its processes is left."""
    guard = _Guard(lease, grace_s)
    loop = asyncio.get_running_loop()
    for number in _PASSED_ON:  # Before the start, so that none is missed. They are called later, by the loop.
        if signal.getsignal(number) is not signal.SIG_IGN:
            loop.add_signal_handler(number, guard.tell, b"signal %d" % number)
    loop.add_signal_handler(signal.SIGTSTP, lambda: None)  # Ctrl-Z would end the renewals.
    guard.start(program)
    ended: asyncio.Future[object] = asyncio.ensure_future(asyncio.to_thread(guard.read_reports))
    lost: asyncio.Future[object] = asyncio.create_task(lease.lost())
    while not ended.done() and guard.extend():
        await asyncio.wait([ended, lost], timeout=grace_s / 4, return_when=asyncio.FIRST_COMPLETED)
    lost.cancel()
    await guard.stop(ended)
    if left := guard.reports.get(b"left"):
        return _failed(f"these processes of the command still run: {' '.join(map(str, left))}", ExitCode.COMMAND_FAILED)
    match guard.reports:
        case {b"exited": [code]}:
            return code if code >= 0 else 128 - code
        case {b"failed": [error]}:
            return _failed(f"{program[0]}: {os.strerror(error)}", CANNOT_RUN)
    cause = "the parent process of the command was killed" if guard.was_killed else "the lock was lost"
    return _failed(f"{cause}, so the command was stopped", ExitCode.COMMAND_FAILED)


async def _keep_until(free_at: float, lease: AsyncLease) -> None:
    """Leave the lock to expire at this time, without waiting for it."""
    left_s = free_at - time.monotonic()
    if left_s > 0 and lease.remaining_s and not await lease.contender.leave_after(left_s):
        print_to_stderr("warning: the lock could not be kept for the time of --at-least")


class _Guard:
    """The process that runs the command, and stops it before `lease` ends (see `lock_guard.py`)."""

    def __init__(self, lease: AsyncLease, grace_s: float) -> None:
        self._lease, self._grace_s = lease, grace_s
        self._channel, self._other_end = socket.socketpair()
        self.reports: dict[bytes, list[int]] = {}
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
        """Let the command run for the remaining time of the lease. Returns whether there is any."""
        now, remaining_s = time.monotonic(), self._lease.remaining_s
        if remaining_s:
            self.tell(b"until %f" % (now + remaining_s))
        return remaining_s > 0

    def tell(self, line: bytes) -> None:
        """Send a line, unless the guard has ended or does not read."""
        with suppress(OSError):
            self._channel.send(line + b"\n", socket.MSG_DONTWAIT)

    def read_reports(self) -> None:
        """Return when the guard has ended."""
        with suppress(ConnectionError), self._channel.makefile("rb") as lines:
            for word, *numbers in map(bytes.split, lines):
                self.reports[word] = [*map(int, numbers)]

    async def stop(self, ended: asyncio.Future[object]) -> None:
        """Let the guard stop what is left of the command. Do that here if the guard is killed or frozen."""
        gone_by = time.monotonic() + self._grace_s
        with suppress(OSError):
            self._channel.shutdown(socket.SHUT_WR)
        await asyncio.wait([ended], timeout=self._grace_s + 2 * lock_guard.KILLING_S)
        if not ended.done():
            self._process.kill()
        await ended
        self._channel.close()
        if await asyncio.to_thread(self._process.wait):
            self.was_killed = self._lease.remaining_s > 0
            (session,) = self.reports.get(b"started", [-1])
            self.reports[b"left"] = await asyncio.to_thread(lock_guard.stop, session, gone_by)


def _failed(text: str, code: int) -> int:
    print_to_stderr(f"error: {safe(text)}")
    return code
