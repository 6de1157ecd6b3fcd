"""The event loop of processes that run nodes: uvloop with an exact clock, except on Windows."""

import asyncio
import socket
import sys
from collections.abc import Coroutine
from time import monotonic
from typing import Any

from tfraft.support.system.threads import in_thread

if sys.platform == "win32":
    from tfraft.support.system.loops import WindowsLoop as Loop
else:
    from uvloop import Loop


class NodeLoop(Loop):
    """uvloop whose `time()` is always current. uvloop reads its own clock only at the beginning of an iteration, in
    whole milliseconds: a lease (§6.4.1) that ran out during a long iteration would still seem valid.

    `time()` is called for every message and every iteration. It is the clock function itself, because a Python method
    around it would take longer than reading the clock."""

    time = staticmethod(monotonic)

    async def getaddrinfo(self, host: Any, port: Any, **options: Any) -> Any:
        """Resolve the name in a Python thread. Once libuv has started its own threads, a forked child crashes when it
        exits."""
        return await in_thread(socket.getaddrinfo, host, port, **options)


def run[T](work: Coroutine[Any, Any, T]) -> T:
    """Run `work` to its end on a `NodeLoop`, and return its result."""
    with asyncio.Runner(loop_factory=NodeLoop) as runner:
        return runner.run(work)
