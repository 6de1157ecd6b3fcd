"""Measures the memory use of this process, and returns free memory to the operating system."""

import ctypes
import re
from _thread import start_new_thread
from collections.abc import Iterator
from contextlib import suppress
from typing import Final

from tfraft.node.reporting.status import Sample
from tfraft.support.system.memory import memory_sizes, program_symbols
from tfraft.support.system.platforms import HAS_PROCESSES

_PROGRAM: Final = program_symbols()
_trim: Final = getattr(_PROGRAM, "malloc_trim", None)
"""Only available in glibc."""
_M_ARENA_MAX: Final = -8
"""The option of `mallopt` that limits the number of heaps."""
_MIN_HEAP_BYTES: Final = 1 << 20
"""If the heap of glibc is smaller, another allocator has replaced it."""
_IN_SMALL_OBJECTS: Final = re.compile(rb"# bytes in allocated blocks *= *([0-9,]+)")


class _HeapInfo(ctypes.Structure):
    """The result of `mallinfo2` in glibc. `hblkhd` and `uordblks` are the bytes in use, in large and small blocks."""

    _fields_ = tuple(
        (name, ctypes.c_size_t)
        for name in "arena ordblks smblks hblks hblkhd usmblks fsmblks uordblks fordblks keepcost".split()  # noqa: SIM905
    )


def trim_heap() -> None:
    """Return free memory between allocated blocks to the operating system.

    Otherwise, the C library keeps that memory. After a log of 60 MB was dropped, it kept all 60 MB."""
    if _trim is not None:
        _trim(0)


def use_one_heap() -> None:
    """Let all threads that start later share a heap. glibc would reserve 64 MiB of address space for each of them."""
    if _trim is not None:
        _PROGRAM.mallopt(_M_ARENA_MAX, 1)


def return_free_memory() -> None:
    """Run `trim_heap` in a thread: with a million keys it takes 25 ms."""
    if _trim is not None:
        with suppress(RuntimeError):  # The system cannot start another thread.
            start_new_thread(trim_heap, ())  # `Thread.start` would hang if the thread lacks memory to start.


def mapped_bytes() -> int:
    """The size of the address space of this process."""
    return memory_sizes().mapped


def resident_bytes() -> int:
    """The memory that the operating system has given to this process."""
    return memory_sizes().resident


def used_bytes() -> int:
    """The resident memory without the free blocks in the heaps of C and Python, if both report them.

    A page can only be returned when all of it is free. So after every other key was deleted, the resident memory is
    unchanged, although as many new keys would fit into it."""
    _, resident, code = memory_sizes()
    in_c = _used_in_c_heap()
    in_python = _used_in_python_heap() if in_c >= _MIN_HEAP_BYTES else 0
    return min(resident, code + in_c + in_python) if in_python else resident


def _used_in_c_heap() -> int:
    if not hasattr(_PROGRAM, "mallinfo2"):
        return 0
    prototype = ctypes.CFUNCTYPE(_HeapInfo)
    mallinfo2 = prototype(("mallinfo2", _PROGRAM))
    info = mallinfo2()
    return int(info.hblkhd + info.uordblks)


def _used_in_python_heap() -> int:
    """The bytes in Python's small objects; 0 if unknown.

    Python can only print this number, so it is printed to a buffer. `sys._debugmallocstats` would use the standard
    error."""
    if not hasattr(ctypes.pythonapi, "_PyObject_DebugMallocStats"):
        return 0
    text = ctypes.create_string_buffer(16 * 1024)
    pointer = ctypes.c_void_p
    prototype = ctypes.CFUNCTYPE(pointer, pointer, ctypes.c_size_t, ctypes.c_char_p)
    fmemopen = prototype(("fmemopen", _PROGRAM))
    stream = fmemopen(text, len(text), b"w")
    if not stream:
        return 0
    ctypes.pythonapi["_PyObject_DebugMallocStats"](pointer(stream))
    _PROGRAM.fclose(pointer(stream))
    found = _IN_SMALL_OBJECTS.search(text.value)
    return int(found[1].replace(b",", b"")) if found else 0


class MemoryUse:
    """A part of a node that measures the memory of the process, if the system reports it."""

    def samples(self) -> Iterator[Sample]:
        """The resident memory in bytes."""
        if HAS_PROCESSES:
            yield "process_resident_memory_bytes", {}, resident_bytes()
