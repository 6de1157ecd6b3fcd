"""Clocks of the system."""

import threading
import time
from collections.abc import Callable
from functools import partial
from typing import Final

from tfraft.support.system.platforms import HAS_PROCESSES


def processor_clock() -> Callable[[], float]:
    """A clock for the processor time of the calling thread, which other threads can read."""
    if not hasattr(time, "pthread_getcpuclockid"):  # macOS has such a clock only for the whole process.
        return time.process_time
    return partial(time.clock_gettime, time.pthread_getcpuclockid(threading.get_ident()))


def _clock_that_counts_sleep() -> Callable[[], float]:
    if HAS_PROCESSES:
        for name in ("CLOCK_BOOTTIME", "CLOCK_MONOTONIC"):  # For Linux, and for macOS.
            if hasattr(time, name):
                return partial(time.clock_gettime, getattr(time, name))
    return time.monotonic


elapsed_s: Final = _clock_that_counts_sleep()
"""A clock that also runs while the machine sleeps. `time.monotonic` stops then, except on Windows."""


def slept_s() -> float:
    """For how long the machine has slept so far. Only differences have a meaning."""
    return elapsed_s() - time.monotonic()
