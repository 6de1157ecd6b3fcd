"""Worker processes, which do a part of a command's work, and end when the command ends."""

import os
import signal
import subprocess
import sys
import threading
from collections.abc import Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from contextlib import contextmanager
from multiprocessing import get_context, parent_process
from typing import Any, Final

from tfraft.support.system.platforms import IS_WINDOWS
from tfraft.support.system.processes import kill_descendants, start_child

CHILDREN_CAN_APPEND: Final = not IS_WINDOWS
"""Whether a child writes to the end of an inherited file that was opened for appending, also after a truncation."""
_MAX_POOL_ON_WINDOWS: Final = 61
"""On Windows, `ProcessPoolExecutor` refuses more workers."""


@contextmanager
def running_worker(words: Sequence[str], **options: Any) -> Iterator[subprocess.Popen[bytes]]:
    """A process that is killed after the block. Except on Windows, Ctrl-Z and the end of the terminal reach it, too."""
    start = start_child if IS_WINDOWS else subprocess.Popen
    with start(words, **options) as process:
        try:
            yield process
        finally:
            if IS_WINDOWS:
                kill_descendants(process)
            process.kill()


def worker_pool(workers: int) -> ProcessPoolExecutor:
    """A pool of forked workers. Windows cannot fork, so there each worker is a new Python process."""
    if IS_WINDOWS:
        return ProcessPoolExecutor(min(workers, _MAX_POOL_ON_WINDOWS), get_context("spawn"), _end_with_parent)
    return ProcessPoolExecutor(workers, get_context("fork"), _end_with_parent)


def _end_with_parent() -> None:
    """Make this worker exit when its parent ends. After the parent was killed, it would otherwise wait forever."""

    def wait() -> None:
        if (parent := parent_process()) is not None:
            parent.join()
            os._exit(1)

    threading.Thread(target=wait, daemon=True).start()


def interrupt_main_thread(main_thread: int) -> None:
    """Run the handler of SIGINT in the main thread. Unlike `_thread.interrupt_main`, this also ends a sleep."""
    if sys.platform == "win32":
        signal.raise_signal(signal.SIGINT)
    else:
        signal.pthread_kill(main_thread, signal.SIGINT)
