"""A process that stops the command of `tf-raft lock` in time, even if `tf-raft lock` itself is killed or frozen.

Its argument is a period of grace in seconds. Each line of its input has a process group, and the time on the monotonic
clock by which that group must be gone. It sends SIGTERM one period before that time, or at the end of its input, and
SIGKILL one period later. It is run as a script, and so imports nothing of tf-raft.
"""

import os
import select
import signal
import sys
import time
from contextlib import suppress
from typing import Final

TIME_WAS_UP: Final = 10
"""The exit code if the input had not ended."""


def guard(grace_s: float) -> int:
    """Follow the input until the group has to stop, and stop it. Returns the exit code."""
    group, gone_by, rest = 0, 0.0, b""
    while select.select([0], [], [], max(0.0, gone_by - grace_s - time.monotonic()) if group else None)[0]:
        data = os.read(0, 4096)
        if not data:
            stop(group, min(gone_by, time.monotonic() + grace_s))
            return 0
        *lines, rest = (rest + data).split(b"\n")
        for line in lines[-1:]:
            group, gone_by = int(line.split()[0]), float(line.split()[1])
    stop(group, gone_by)
    return TIME_WAS_UP


def stop(group: int, gone_by: float) -> None:
    """End all processes of a group: with SIGTERM now, and with SIGKILL at `gone_by`."""
    with suppress(ProcessLookupError, PermissionError):
        if group:
            os.killpg(group, signal.SIGTERM)
            while time.monotonic() < gone_by:
                os.killpg(group, 0)
                time.sleep(0.01)
            os.killpg(group, signal.SIGKILL)


if __name__ == "__main__":
    for number in signal.SIGTERM, signal.SIGINT, signal.SIGHUP:  # Supervisors send them to all processes of a service.
        signal.signal(number, signal.SIG_IGN)
    sys.exit(guard(float(sys.argv[1])))
