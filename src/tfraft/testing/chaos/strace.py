"""Uses strace to make a system call of a running server fail, take long, or kill the server."""

import asyncio
import os
import shutil
import subprocess
from asyncio.subprocess import DEVNULL, PIPE
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import Final

from tfraft.errors import Unavailable
from tfraft.testing.chaos.server_process import death_with_parent

FILE_SYSCALLS: Final = ("pwrite64", "fdatasync", "fsync", "rename", "unlink")
"""The system calls by which a server changes its files; it uses them for nothing else."""
PTRACE_SCOPE: Final = Path("/proc/sys/kernel/yama/ptrace_scope")


def strace_obstacle() -> str:
    """Why strace cannot be used here; empty if it can."""
    if shutil.which("strace") is None:
        return "strace is not installed"
    scope = PTRACE_SCOPE.read_text().strip() if PTRACE_SCOPE.exists() else "0"
    if scope != "0" and os.geteuid() != 0:
        return f"only root can trace processes on this system ({PTRACE_SCOPE} is {scope})"
    trial = subprocess.run(["strace", "-o", os.devnull, "true"], check=False, capture_output=True)
    return "" if trial.returncode == 0 else "this system does not allow tracing processes"


@asynccontextmanager
async def syscall_fault(pid: int, syscall: str, action: str) -> AsyncIterator[None]:
    """During the block, tamper with a system call of a process. Raises Unavailable if the process has exited.

    `action` is in the syntax of strace, for example `error=EIO:when=3`, `delay_exit=50ms` or `signal=KILL`."""
    tampering = ("-e", f"trace={syscall}", "-e", f"inject={syscall}:{action}")
    strace = ("strace", "-f", "-o", os.devnull, *tampering, "-p", str(pid))
    tracer = await asyncio.create_subprocess_exec(
        *death_with_parent(), *strace, stdin=DEVNULL, stdout=DEVNULL, stderr=PIPE
    )
    assert tracer.stderr is not None, "its standard error is a pipe"
    try:
        first_line = await tracer.stderr.readline()
        if b"attached" not in first_line:
            raise Unavailable(first_line.decode(errors="replace").strip())
        yield
    finally:
        with suppress(ProcessLookupError):
            tracer.terminate()
        await tracer.communicate()
