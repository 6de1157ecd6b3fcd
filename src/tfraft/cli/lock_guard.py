"""The guard: the parent process of the command that `tf-raft lock` runs.

It stops all processes of the command before the lock expires, even if `tf-raft lock` itself is killed or frozen. It is
run as a script, and so imports nothing of tf-raft.

Its arguments are a socket, a grace period in seconds, and the command. It receives these lines on the socket:

    until T     the command must be gone at this time on the monotonic clock
    signal N    send this to the process group of the command

The guard sends SIGTERM one grace period before T, or when the socket is closed, or soon after the main process of the
command has ended. SIGKILL follows one grace period later. The guard answers with these lines:

    started PID
    failed ERRNO
    left PID …  processes that could not be stopped
    exited CODE     only if the command ended without being stopped

The processes of the command are all descendants of the guard, in any process group or session. On Linux, that includes
orphans, whose parents have ended. On other systems, orphans are found only while they stay in the command's session.
"""

import ctypes
import errno
import os
import select
import shutil
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import suppress
from subprocess import PIPE
from typing import Final

KILLING_S: Final = 1.0
"""How long processes may take to end after SIGKILL."""
LINGER_S: Final = 1.0
"""How long the processes that a command leaves behind may go on, such as a `tee` that has yet to write its log."""

_PR_SET_CHILD_SUBREAPER: Final = 36
_IS_LINUX: Final = sys.platform == "linux" and os.path.exists("/proc/self/stat")


def adopt_orphans() -> None:
    """Become the parent of descendants whose own parent ends, where the system allows that."""
    if _IS_LINUX:
        ctypes.CDLL(None).prctl(_PR_SET_CHILD_SUBREAPER, *map(ctypes.c_ulong, (1, 0, 0, 0)))


def stop(session: int, gone_by: float) -> list[int]:
    """End all descendants, and the processes of a session: with SIGTERM now, and with SIGKILL at `gone_by`.

    Returns the processes that still run, for example because they belong to another user."""
    running = _running(session, [])
    _send(running, signal.SIGTERM)
    while running and time.monotonic() < gone_by:
        time.sleep(min(0.02, max(0.0, gone_by - time.monotonic())))
        running = _running(session, running)
    gives_up_at = time.monotonic() + KILLING_S
    while running and time.monotonic() < gives_up_at:
        _send(running, signal.SIGKILL)
        time.sleep(0.005)
        running = _running(session, running)  # They may have started others meanwhile.
    return running


def _send(processes: list[int], number: int) -> None:
    for process in processes:
        with suppress(ProcessLookupError, PermissionError):
            os.kill(process, number)


def _running(session: int, known: list[int]) -> list[int]:
    """The running processes of the command, parents first. The `known` processes count even if they are orphans."""
    children: dict[int, list[int]] = {}
    found = [os.getpid()]
    earlier = set(known)
    for process, parent in _processes():
        with suppress(OSError):
            if process in earlier or os.getsid(process) == session:
                found.append(process)
            else:
                children.setdefault(parent, []).append(process)
    for process in found:  # The list grows during the loop, which makes this a breadth-first search.
        found += children.pop(process, ())
    return found[1:]


def _processes() -> Iterator[tuple[int, int]]:
    """The id of each process that has not ended, with the id of its parent."""
    if _IS_LINUX:
        for name in sorted(filter(str.isdecimal, os.listdir("/proc")), key=int):
            with suppress(OSError, IndexError), open(f"/proc/{name}/stat", "rb") as file:
                fields = file.read().rpartition(b")")[2].split()
                # These follow the name of the program, see proc(5): the state is at 0, the parent at 1, and the number
                # of threads at 17. Other threads may outlive the first.
                has_ended = fields[0] in b"ZX" and int(fields[17]) <= 1
                if not has_ended:
                    yield int(name), int(fields[1])
    else:
        with subprocess.Popen(["/bin/ps", "-A", "-o", "pid=", "-o", "ppid=", "-o", "state="], stdout=PIPE) as ps:
            output, _ = ps.communicate()
            for line in output.splitlines():
                process, parent, state = line.split()
                if not state.startswith(b"Z") and int(process) != ps.pid:
                    yield int(process), int(parent)


def _spawn(program: list[str]) -> subprocess.Popen[bytes]:
    """Start the program. A script without `#!` is run by sh, as cron and shells do. Raises OSError."""
    try:
        return subprocess.Popen(program, start_new_session=True, close_fds=False)
    except OSError as error:
        if error.errno != errno.ENOEXEC:
            raise
        path = shutil.which(program[0])
        if path is None:
            raise
        with open(path, "rb") as file:
            if b"\0" in file.readline(256):  # It is a binary file, and no script.
                raise
    return _spawn(["/bin/sh", "--", path, *program[1:]])


class LockGuard:
    """Runs `program`, controlled by the lines from `channel` (see the top of this file)."""

    def __init__(self, channel: socket.socket, grace_s: float, program: list[str]) -> None:
        self._channel = channel
        self._grace_s = grace_s
        self._program = program
        self._command: subprocess.Popen[bytes] | None = None
        self._gone_by = 0.0
        self._partial_line = b""
        """The start of a line whose end has not arrived yet."""
        self._code: int | None = None

    def run(self, wakeups: int) -> None:
        """Return when all processes have been stopped. `wakeups` becomes readable when a child has ended."""
        try:
            while self._code is None:
                left_s = None if self._command is None else max(0.0, self._until_sigterm_s)
                ready, _, _ = select.select([self._channel.fileno(), wakeups], [], [], left_s)
                if wakeups in ready:
                    os.read(wakeups, 4096)
                    self._reap()
                if self._channel.fileno() in ready and not self._receive():
                    break
                if self._command is not None and self._until_sigterm_s <= 0:
                    break
            else:
                self._linger()
        finally:
            if self._command is not None:
                kill_at = min(self._gone_by, time.monotonic() + self._grace_s)
                survivors = stop(self._command.pid, kill_at)
                self._report("left", *survivors)
        if self._code is not None:
            self._report("exited", self._code)
        self._reap()

    def _linger(self) -> None:
        """After the main process has ended, give the other processes up to `LINGER_S` to finish."""
        assert self._command is not None
        ends_at = time.monotonic() + LINGER_S
        while True:
            left_s = min(ends_at - time.monotonic(), self._until_sigterm_s)
            if left_s <= 0 or not _running(self._command.pid, []):
                return
            ready, _, _ = select.select([self._channel], [], [], min(0.02, left_s))
            if ready and not self._receive():
                return

    @property
    def _until_sigterm_s(self) -> float:
        return self._gone_by - self._grace_s - time.monotonic()

    def _receive(self) -> bool:
        """Carry out the next lines from the socket; the first ones start the command. Returns whether to continue."""
        data = b""
        with suppress(ConnectionError):
            data = self._channel.recv(65536)
        *lines, self._partial_line = (self._partial_line + data).split(b"\n")
        orders = [line.split() for line in lines]
        for word, value in orders:
            if word == b"until":
                self._gone_by = max(self._gone_by, float(value))
        if not data:
            return False
        if self._command is None and not (self._until_sigterm_s > 0 and self._start()):
            return False
        assert self._command is not None
        for word, value in orders:
            if word == b"signal":
                with suppress(ProcessLookupError, PermissionError):
                    os.killpg(self._command.pid, int(value))
        return True

    def _start(self) -> bool:
        try:
            self._command = _spawn(self._program)
        except OSError as error:
            self._report("failed", error.errno or 0)
            return False
        self._report("started", self._command.pid)
        return True

    def _reap(self) -> None:
        with suppress(ChildProcessError):
            while True:
                pid, status = os.waitpid(-1, os.WNOHANG)
                if pid == 0:  # No further child has ended.
                    return
                if self._command is not None and pid == self._command.pid:
                    self._code = os.waitstatus_to_exitcode(status)
                    self._command.returncode = self._code

    def _report(self, *words: object) -> None:
        with suppress(OSError):
            self._channel.sendall(" ".join(map(str, words)).encode() + b"\n")


def main(descriptor: str, grace_s: str, *program: str) -> None:
    """See the top of this file."""
    # Supervisors send signals to all processes of a service, and the guard must survive them. We use an empty handler
    # and not SIG_IGN, which the command would inherit.
    for number in signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGQUIT, signal.SIGUSR1, signal.SIGUSR2:
        if signal.getsignal(number) is not signal.SIG_IGN:
            signal.signal(number, lambda *_: None)
    wakeups, writing = os.pipe()
    os.set_blocking(writing, False)
    signal.set_wakeup_fd(writing, warn_on_full_buffer=False)
    signal.signal(signal.SIGCHLD, lambda *_: None)
    adopt_orphans()
    with socket.socket(fileno=int(descriptor)) as channel:
        channel.set_inheritable(False)
        LockGuard(channel, float(grace_s), list(program)).run(wakeups)


if __name__ == "__main__":
    main(*sys.argv[1:])
