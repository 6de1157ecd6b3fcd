"""The memory of this process and of the machine."""

import ctypes
import os
import sys
from typing import NamedTuple


class MemorySizes(NamedTuple):
    """The memory of a process in bytes. `mapped` is its address space, `resident` the part that is in RAM, and `shared`
    the part of `resident` that belongs to files."""

    mapped: int
    resident: int
    shared: int


def program_symbols() -> ctypes.CDLL:
    """The C functions of this program. Except on Windows, they include those of the C library."""
    return ctypes.pythonapi if sys.platform == "win32" else ctypes.CDLL(None)


def memory_sizes() -> MemorySizes:
    """The memory sizes of this process.

    A leader with a memory limit calls this before each script, so on Linux it reads /proc directly."""
    if sys.platform == "win32":
        return _sizes_from_psutil()
    try:
        file = os.open("/proc/self/statm", os.O_RDONLY)
    except FileNotFoundError:
        return _sizes_from_psutil()
    try:
        mapped, resident, shared, _ = os.read(file, 256).split(None, 3)
    finally:
        os.close(file)
    page_bytes = os.sysconf("SC_PAGE_SIZE")
    return MemorySizes(int(mapped) * page_bytes, int(resident) * page_bytes, int(shared) * page_bytes)


def _sizes_from_psutil() -> MemorySizes:
    import psutil

    sizes = psutil.Process().memory_info()
    return MemorySizes(sizes.vms, sizes.rss, 0)


def address_space_limit() -> float:
    """The limit of `ulimit -v` in bytes; infinite if there is none."""
    if sys.platform == "win32":
        return float("inf")
    import resource

    soft, _ = resource.getrlimit(resource.RLIMIT_AS)
    return float("inf") if soft == resource.RLIM_INFINITY else soft


def total_memory_bytes() -> int:
    """The memory of this machine."""
    if hasattr(os, "sysconf"):
        return os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    import psutil

    return int(psutil.virtual_memory().total)


def peak_memory_bytes() -> int:
    """The most memory that this process has had. macOS counts it in bytes, Linux in KiB."""
    if sys.platform == "win32":
        import psutil

        return int(psutil.Process().memory_info().peak_wset)
    import resource

    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * (1 if sys.platform == "darwin" else 1024)
