"""The worker processes of the browser tabs that show a lesson.

A worker must be a process, because a lesson stops the clock and changes rules of Raft for its whole interpreter.
"""

import asyncio
import json
from asyncio.subprocess import Process
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from tempfile import TemporaryFile
from typing import IO, Final

from tfraft.support.system.processes import start_python

MAX_WORKERS: Final = 3
"""Each holds one of the six connections that a browser opens to a server. The dashboard needs the others."""
READ_BYTES: Final = 65536
QUIET_S: Final = 0.25
"""After this time without output, the page gets an empty line."""
TOO_MANY_TABS: Final = f"The cluster of this page was stopped, because only {MAX_WORKERS} tabs can have one at a time."
HAS_QUIT: Final = "tf-raft has quit. To continue, first start it again in your terminal."


class WorkerProcess:
    """A running `worker.py`, which writes its error output to `errors`."""

    def __init__(self, process: Process, errors: IO[bytes]) -> None:
        self._process = process
        self._errors = errors
        self._end_reason = ""
        self._last_number = 0

    def write(self, lines: bytes, number: int) -> None:
        """Pass messages of the page to the process, unless it has ended, or has got those with this number."""
        if number <= self._last_number:
            return
        self._last_number = number
        assert self._process.stdin is not None, "its standard input is a pipe"
        with suppress(OSError, RuntimeError):  # uvloop raises the latter for a closed pipe.
            self._process.stdin.write(lines)

    async def output(self) -> AsyncIterator[bytes]:
        """The messages of the process, as complete lines. The last message says why the process has ended.

        Empty lines keep page and worker from waiting for each other. Firefox completes a `fetch` only with the first
        byte of the body, and WebKit may hold data back until more arrives (its bug 322545)."""
        assert self._process.stdout is not None, "its standard output is a pipe"
        yield b"\n"
        incomplete = b""
        while not self._process.stdout.at_eof():
            try:
                async with asyncio.timeout(QUIET_S):
                    part = await self._process.stdout.read(READ_BYTES)
            except TimeoutError:
                yield b"\n"
                continue
            lines, newline, incomplete = (incomplete + part).rpartition(b"\n")
            yield lines + newline
        reason = self._end_reason or self._crash_reason()
        yield json.dumps({"ended": reason}).encode() + b"\n"

    def end(self, reason: str = "") -> None:
        """Kill the process. Its page shows the `reason`."""
        self._end_reason = reason
        with suppress(ProcessLookupError):
            self._process.kill()

    async def close(self) -> None:
        """Kill the process, and release its pipes."""
        assert self._process.stdin is not None, "its standard input is a pipe"
        assert self._process.stdout is not None, "its standard output is a pipe"
        self.end()
        self._process.stdin.close()
        await self._process.stdout.read()  # With unread output, `wait` may never return.
        await self._process.wait()

    def _crash_reason(self) -> str:
        self._errors.seek(0)
        lines = self._errors.read().decode(errors="replace").splitlines()
        return " ".join(["The cluster of this page has ended unexpectedly.", *lines[-1:]])


class WorkerPool:
    """At most `MAX_WORKERS` workers, under names that their tabs have chosen."""

    def __init__(self) -> None:
        self._workers: dict[WorkerProcess, str] = {}
        """The name of each worker. The least recently used one comes first."""

    @asynccontextmanager
    async def running(self, name: str) -> AsyncIterator[WorkerProcess]:
        """Run a new worker within the block. If there are too many, the least recently used one ends."""
        with TemporaryFile() as errors:  # In the terminal, they would seem to come from the user's cluster.
            process = await start_python(["-P", "-m", "tfraft.learn.lessons.worker"], errors)
            worker = WorkerProcess(process, errors)
            self._workers[worker] = name
            for unused in list(self._workers)[:-MAX_WORKERS]:
                del self._workers[unused]
                unused.end(TOO_MANY_TABS)
            try:
                yield worker
            finally:
                self._workers.pop(worker, None)
                await worker.close()

    def write(self, name: str, lines: bytes, number: int) -> None:
        """Pass messages to a worker. If it has ended, they are dropped: its output has told the page."""
        for worker, its_name in self._workers.items():
            if its_name == name:
                self._workers[worker] = self._workers.pop(worker)  # Now it is the most recently used.
                worker.write(lines, number)
                return

    def close(self) -> None:
        """End all workers."""
        for worker in self._workers:
            worker.end(HAS_QUIT)
