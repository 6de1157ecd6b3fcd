"""The event loop of processes that run nodes: uvloop with an exact clock, except on Windows."""

import asyncio
import socket
import sys
from collections.abc import Coroutine
from typing import Any, TypeVar

from tfraft.system.clocks import exact_s

if sys.platform == "win32":
    from tfraft.system.loops import WindowsLoop as Loop
else:
    from uvloop import Loop

T = TypeVar("T")


class NodeLoop(Loop):
    """uvloop whose `time()` is always current. Its own is taken at the beginning of a turn, in whole milliseconds: a
    lease (§6.4.1) that ran out during a long turn would still seem valid.

    `time()` is called for every message and every turn, and a Python method would take longer than the clock itself."""

    time = staticmethod(exact_s)

    async def getaddrinfo(self, host: Any, port: Any, **options: Any) -> Any:
        """Use a thread of Python. Once those of libuv have been started, a forked child crashes when it exits."""
        return await asyncio.to_thread(socket.getaddrinfo, host, port, **options)


def run(work: Coroutine[Any, Any, T]) -> T:
    """Run `work` to its end on such a loop and return its result."""
    with asyncio.Runner(loop_factory=NodeLoop) as runner:
        return runner.run(work)
