"""Keeps a server from freezing when it starts a thread without enough memory.

`Thread.start` waits until the new thread has begun. If the new thread runs out of memory first, `start` waits forever,
and so does the event loop. This module adds a time limit. asyncio and libraries start threads, too, so a server applies
the limit to its whole process. A node inside an application applies it only to its own threads.
"""

import threading
from typing import Final

STEP_S: Final = 0.1
STEPS: Final = 100
"""The limit is `STEPS` waits of `STEP_S` each. Waits are counted instead of seconds, since the process may be suspended
meanwhile."""
_start: Final = threading.Thread.start


class _Started(threading.Event):
    def wait(self, timeout: float | None = None) -> bool:
        for _ in range(STEPS):
            if super().wait(STEP_S):
                return True
        raise RuntimeError("can't start new thread")  # As if the system had refused it.


def start_within_limit(thread: threading.Thread) -> None:
    """Like `Thread.start`, but raises RuntimeError if the thread does not begin."""
    if thread.ident is None:
        vars(thread)["_started"] = _Started()  # Replaces the private event that `Thread.start` waits for.
    _start(thread)


def limit_thread_starts() -> None:
    """Start all threads with `start_within_limit` from now on. Only for a process that is nothing but a server."""
    threading.Thread.start = start_within_limit  # type: ignore[method-assign, assignment]
