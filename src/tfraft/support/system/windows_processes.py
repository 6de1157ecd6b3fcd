"""Child processes on Windows, which has neither process groups to kill nor pipes to poll.

Each child runs in a job object. Windows ends all processes of a job when its last handle is closed, and so also when
this process is killed (JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE)."""

# ruff: noqa: E402 -- mypy skips the rest of the file on other systems.
import sys

assert sys.platform == "win32"

import asyncio
import ctypes
import os
import subprocess
import threading
import weakref
from collections.abc import Callable, Sequence
from contextlib import suppress
from ctypes import c_size_t
from ctypes.wintypes import BOOL, DWORD, HANDLE, LARGE_INTEGER, LPCWSTR, LPVOID, UINT, ULARGE_INTEGER
from typing import IO, Any, Final

import psutil

_kernel32: Final = ctypes.WinDLL("kernel32", use_last_error=True)
_CREATE_SUSPENDED: Final = 0x4
_KILL_ON_JOB_CLOSE: Final = 0x2000
_EXTENDED_LIMIT_INFORMATION: Final = 9
_PROCESS_TERMINATE: Final = 0x1
_PROCESS_SET_QUOTA: Final = 0x100
_READ_BYTES: Final = 4096


class _JobLimits(ctypes.Structure):
    """JOBOBJECT_EXTENDED_LIMIT_INFORMATION, with the fields of its two inner structures."""

    _fields_ = (
        ("time_limits", LARGE_INTEGER * 2),
        ("limit_flags", DWORD),
        ("working_set_sizes", c_size_t * 2),
        ("active_process_limit", DWORD),
        ("affinity", c_size_t),
        ("priority_and_scheduling_class", DWORD * 2),
        ("io_counters", ULARGE_INTEGER * 6),
        ("memory_limits_and_peaks", c_size_t * 4),
    )


def _kernel32_function(name: str, result_type: Any, *argument_types: Any) -> Callable[..., Any]:
    """A function of kernel32 that returns 0 for an error, which is then raised as OSError."""
    function = getattr(_kernel32, name)
    function.restype = result_type
    function.argtypes = argument_types

    def call(*arguments: object) -> Any:
        result = function(*arguments)
        if not result:
            raise ctypes.WinError(ctypes.get_last_error())
        return result

    return call


_create_job: Final = _kernel32_function("CreateJobObjectW", HANDLE, LPVOID, LPCWSTR)
_set_job_information: Final = _kernel32_function("SetInformationJobObject", BOOL, HANDLE, ctypes.c_int, LPVOID, DWORD)
_assign_to_job: Final = _kernel32_function("AssignProcessToJobObject", BOOL, HANDLE, HANDLE)
_terminate_job: Final = _kernel32_function("TerminateJobObject", BOOL, HANDLE, UINT)
_open_process: Final = _kernel32_function("OpenProcess", HANDLE, DWORD, BOOL, DWORD)
_close_handle: Final = _kernel32_function("CloseHandle", BOOL, HANDLE)


class JobProcess(subprocess.Popen[bytes]):
    """A process in a job and a console group of its own. It starts suspended, so that its children are in the job."""

    def __init__(self, words: Sequence[str], **options: Any) -> None:
        self._job = _create_job(None, None)
        # The job is not closed when Python exits, since other exit handlers may then still stop the process cleanly.
        weakref.finalize(self, _close_handle, self._job).atexit = False
        limits = _JobLimits(limit_flags=_KILL_ON_JOB_CLOSE)
        _set_job_information(self._job, _EXTENDED_LIMIT_INFORMATION, ctypes.byref(limits), ctypes.sizeof(limits))
        flags = subprocess.CREATE_NEW_PROCESS_GROUP | _CREATE_SUSPENDED
        super().__init__(words, creationflags=flags, **options)
        try:
            self._join_job()
            psutil.Process(self.pid).resume()
        except BaseException:
            self.kill()
            raise

    def end_job(self) -> None:
        """Kill this process and all that it has started."""
        _terminate_job(self._job, 1)

    def _join_job(self) -> None:
        process = _open_process(_PROCESS_SET_QUOTA | _PROCESS_TERMINATE, False, self.pid)
        try:
            _assign_to_job(self._job, process)
        finally:
            _close_handle(process)


class _Input:
    """What we use of a `StreamWriter`. The lines that we write are too short to block."""

    def __init__(self, pipe: IO[bytes]) -> None:
        self._pipe = pipe

    def write(self, data: bytes) -> None:
        with suppress(OSError, ValueError):  # The process has ended, or the pipe is closed.
            self._pipe.write(data)

    def close(self) -> None:
        self._pipe.close()

    async def wait_closed(self) -> None:
        """It is closed at once."""


class ThreadedProcess:
    """A Python child process, with the part of the interface of `asyncio.subprocess.Process` that we use.

    Threads read its output and wait for its end, because on Windows only asyncio's default loop supports
    subprocesses."""

    def __init__(self, words: Sequence[str], stderr: IO[bytes]) -> None:
        # In a virtual environment, python.exe only starts the real interpreter, which has another pid.
        # `multiprocessing` avoids that in the same way.
        self._popen = JobProcess(
            words,
            executable=getattr(sys, "_base_executable", sys.executable),
            env={**os.environ, "__PYVENV_LAUNCHER__": sys.executable},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=stderr,
            bufsize=0,
        )
        assert self._popen.stdin is not None, "its standard input is a pipe"
        self.pid = self._popen.pid
        self.stdin = _Input(self._popen.stdin)
        self.stdout = asyncio.StreamReader()
        self._ended = asyncio.Event()
        self._is_paused = False
        loop = asyncio.get_running_loop()
        threading.Thread(target=self._read_output, args=(loop,), daemon=True).start()
        threading.Thread(target=self._wait_for_end, args=(loop,), daemon=True).start()

    async def wait(self) -> int:
        """The exit code, once the process has ended."""
        await self._ended.wait()
        return self._popen.returncode

    def kill(self) -> None:
        """End the process at once."""
        self._popen.end_job()

    def set_paused(self, is_paused: bool) -> None:
        """Suspend or resume the process. Windows counts suspensions, so a repeated call is ignored."""
        if is_paused == self._is_paused or self._popen.returncode is not None:
            return
        self._is_paused = is_paused
        with suppress(psutil.Error):
            if is_paused:
                psutil.Process(self.pid).suspend()
            else:
                psutil.Process(self.pid).resume()

    def _read_output(self, loop: asyncio.AbstractEventLoop) -> None:
        assert self._popen.stdout is not None, "its standard output is a pipe"
        with self._popen.stdout as pipe, suppress(RuntimeError):  # The loop is closed.
            while data := pipe.read(_READ_BYTES):
                loop.call_soon_threadsafe(self.stdout.feed_data, data)
            loop.call_soon_threadsafe(self.stdout.feed_eof)

    def _wait_for_end(self, loop: asyncio.AbstractEventLoop) -> None:
        self._popen.wait()
        with suppress(RuntimeError):  # The loop is closed.
            loop.call_soon_threadsafe(self._ended.set)


def read_standard_input(loop: asyncio.AbstractEventLoop, on_data: Callable[[bytes], None]) -> None:
    """See `processes.read_standard_input`."""
    # While a thread reads descriptor 0, other calls that use it would hang, such as `import numpy` (numpy/numpy#24290).
    pipe = os.dup(0)
    with open(os.devnull, "rb") as null:
        os.dup2(null.fileno(), 0)

    def read() -> None:
        with suppress(RuntimeError):  # The loop is closed.
            while data := os.read(pipe, _READ_BYTES):
                loop.call_soon_threadsafe(on_data, data)
            loop.call_soon_threadsafe(on_data, b"")

    threading.Thread(target=read, name="standard input", daemon=True).start()
