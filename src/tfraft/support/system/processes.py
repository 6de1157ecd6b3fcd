"""Child processes that do not get our Ctrl-C, and can be ended together with all that they have started."""

import asyncio
import os
import signal
import subprocess
import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import IO, Any, Final, cast

HAS_PROCESS_GROUPS: Final = hasattr(os, "killpg")
"""Whether a process and its children can be sent signals."""
_READ_BYTES: Final = 4096

if sys.platform == "win32":
    from tfraft.support.system import windows_processes


def start_child(words: Sequence[str], **options: Any) -> subprocess.Popen[bytes]:
    """Start a process, with the `options` of `Popen`. On Windows, the child ends whenever this process ends."""
    if sys.platform == "win32":
        return windows_processes.JobProcess(words, **options)
    return subprocess.Popen(words, start_new_session=True, **options)


def kill_descendants(child: subprocess.Popen[bytes]) -> None:
    """Kill a process from `start_child`, and all that it has started, as far as that is possible."""
    with suppress(OSError):
        if sys.platform == "win32":
            cast(windows_processes.JobProcess, child).end_job()
        else:
            os.killpg(child.pid, signal.SIGKILL)


async def start_python(arguments: Sequence[str], stderr: IO[bytes]) -> asyncio.subprocess.Process:
    """Like `start_child` for this Python, with pipes for its input and output. Works with every event loop."""
    words = [sys.executable, *arguments]
    if sys.platform == "win32":
        return cast(asyncio.subprocess.Process, windows_processes.ThreadedProcess(words, stderr))
    pipe = subprocess.PIPE
    return await asyncio.create_subprocess_exec(*words, stdin=pipe, stdout=pipe, stderr=stderr, start_new_session=True)


def set_paused(process: asyncio.subprocess.Process, is_paused: bool) -> None:
    """Suspend or resume a process from `start_python`, if it still exists."""
    if sys.platform == "win32":
        cast(windows_processes.ThreadedProcess, process).set_paused(is_paused)
    else:
        with suppress(ProcessLookupError):
            process.send_signal(signal.SIGSTOP if is_paused else signal.SIGCONT)


def read_standard_input(on_data: Callable[[bytes], None]) -> None:
    """Let the running loop call `on_data` with the data that arrive on standard input, and with empty bytes at its
    end."""
    loop = asyncio.get_running_loop()
    if sys.platform == "win32":
        windows_processes.read_standard_input(loop, on_data)
    else:
        loop.add_reader(0, _read_once, loop, on_data)


def _read_once(loop: asyncio.AbstractEventLoop, on_data: Callable[[bytes], None]) -> None:
    data = os.read(0, _READ_BYTES)
    if not data:
        loop.remove_reader(0)
    on_data(data)
