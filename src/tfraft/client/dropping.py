"""Closes a client that was dropped without `close`, with a ResourceWarning, as Python does for a file.

The tasks of a connection keep it alive, and a lease, a watcher or a pipeline may outlive the client that made it. What
all that can still make calls have in common is their `CallSettings`. So these refer to a `Usage`, and the connection is
closed when that is collected.
"""

import asyncio
import os
import warnings
import weakref
from collections.abc import Callable, Coroutine
from contextlib import suppress
from typing import Any, Final

_closing: Final[set[asyncio.Task[None]]] = set()


class Usage:
    """Exists while a connection can be used. Then `close_soon` is called in any thread, unless it `is_closed`."""

    def __init__(self, is_closed: Callable[[], bool], close_soon: Callable[[], None]) -> None:
        weakref.finalize(self, _on_dropped, is_closed, close_soon).atexit = False

    @classmethod
    def in_this_loop(cls, is_closed: Callable[[], bool], close: Callable[[], Coroutine[Any, Any, None]]) -> "Usage":
        """For a connection of the running event loop."""
        loop = asyncio.get_running_loop()
        process_id = os.getpid()

        def start() -> None:
            _closing.add(task := loop.create_task(close()))
            task.add_done_callback(_closing.discard)

        def close_soon() -> None:
            with suppress(RuntimeError):  # The loop is closed.
                loop.call_soon_threadsafe(start)

        return cls(lambda: os.getpid() != process_id or is_closed(), close_soon)


def _on_dropped(is_closed: Callable[[], bool], close_soon: Callable[[], None]) -> None:
    if not is_closed():
        close_soon()
        warnings.warn("unclosed client of tf-raft: call close(), or use a `with` block", ResourceWarning, stacklevel=3)
