"""Ends a process when a student's code takes too long, in a way that does not depend on the load of the machine.

A thread polls the main thread several times a second. It counts CPU time, and the polls at which the main thread was
still at the same instruction, as in `sleep` or `input`. Time in which other processes have the processor counts as
neither. A loop in C, such as `sum(range(10**15))`, stops that thread as well. Then `faulthandler` writes the stack to a
file once a second, and the parent process notices that with `is_stuck`.

That second is CPU time where the system has such a timer. A timer in real time also expires after a pause of the
process, and `faulthandler` can then crash, because it reads the stack while the main thread changes it.

A call that never returns needs other advice than calls that are only slow. So the thread also notes for how long the
same call of the student's code has been on the stack, and the exit code tells the two apart. A single run has
no limit of its own: some runs have a thousand times the work of others.
"""

import faulthandler
import os
import signal
import sys
import threading
import time
from pathlib import Path
from types import FrameType
from typing import IO, Final

from tfraft.learn.course.student import Rule

HANGS: Final = 124
"""The exit code if one call has not returned. It is also that of the program `timeout`."""
TOO_SLOW: Final = 123
"""The exit code if the time was used up while calls kept returning."""
IS_FAST_ENOUGH: Final = Rule("The code is fast enough for all runs of the check.")
WHAT_TAKES_TIME: Final = (
    "The code or this machine is slow. Most time usually goes into printing, copying or sending the whole log."
)
_MAX_CALL_S: Final = 10.0
"""The time after which a single call counts as endless, however much is left for the check."""
CALL_SHARE: Final = 0.1
"""The fraction of a short `--time-limit` that one call may use, so that an endless loop does not use up all of it."""
GRACE_S: Final = 2
"""How much later than `TimeLimit` the system ends a process. Only `TimeLimit` can tell slow code from a hang."""
_PACKAGE: Final = f"{Path(__file__).parents[2]}{os.sep}"
_POLL_S: Final = 0.1
_STUCK_S: Final = 10
"""A process is stuck after this many stack dumps in a row. There is one dump a second."""
_HAS_CPU_TIMER: Final = hasattr(signal, "setitimer") and hasattr(faulthandler, "register")


class TimeLimit:
    """Allows this process `call_s` seconds for each call, and `total_s` in all. Create it in the main thread.

    When the time is up, it writes the stack to `stacks`, if that is given, and exits with HANGS or TOO_SLOW.
    Without `stacks`, SIGPROF ends a loop in C."""

    def __init__(self, call_s: float, total_s: float, stacks: IO[bytes] | None = None) -> None:
        self._call_s = min(call_s, _MAX_CALL_S)
        self._stacks = stacks
        self._waited_s = 0.0
        self._ends_s = self._used_s() + total_s
        if stacks is not None and _HAS_CPU_TIMER:
            faulthandler.register(signal.SIGPROF, stacks)
        self._postpone_alarm()
        threading.Thread(target=self._watch, args=(threading.get_ident(),), daemon=True).start()

    def _used_s(self) -> float:
        return time.process_time() + self._waited_s

    def _postpone_alarm(self) -> None:
        if self._stacks is not None:
            if _HAS_CPU_TIMER:
                signal.setitimer(signal.ITIMER_PROF, 1.0, 1.0)
            else:
                faulthandler.dump_traceback_later(1.0, repeat=True, file=self._stacks)
            self._stacks.seek(0)
            self._stacks.truncate()
        elif _HAS_CPU_TIMER:
            # Without a handler, this signal ends the process, even inside a call that never returns to Python.
            signal.setitimer(signal.ITIMER_PROF, self._call_s + GRACE_S)

    def _watch(self, main_thread: int) -> None:
        last_instruction = None
        last_cpu_s = 0.0
        last_call = None
        call_began_s = 0.0
        call_s = 0.0
        while self._used_s() <= self._ends_s and call_s < self._call_s:
            time.sleep(_POLL_S)
            self._postpone_alarm()
            frame = sys._current_frames()[main_thread]
            cpu_s = time.process_time()
            instruction = frame.f_code, frame.f_lasti
            if instruction == last_instruction:
                self._waited_s += max(_POLL_S - (cpu_s - last_cpu_s), 0.0)
            last_instruction = instruction
            last_cpu_s = cpu_s
            call = _call_of_student(frame)
            if call is None or call is not last_call:
                last_call = call
                call_began_s = self._used_s()
            call_s = self._used_s() - call_began_s
        if self._stacks is not None:
            faulthandler.dump_traceback(self._stacks)
        is_hanging = call_s >= self._call_s / 2
        os._exit(HANGS if is_hanging else TOO_SLOW)


def _call_of_student(innermost: FrameType) -> FrameType | None:
    """The outermost frame of foreign code that tf-raft has called: the running call of the student's code."""
    call = None
    frame = innermost
    while frame.f_back is not None:
        if _is_own(frame.f_back) and not _is_own(frame):
            call = frame
        frame = frame.f_back
    return call


def _is_own(frame: FrameType) -> bool:
    return frame.f_code.co_filename.startswith(_PACKAGE)


def is_stuck(stacks: str) -> bool:
    """Whether the process that has written these stacks is in a loop that its `TimeLimit` cannot end."""
    return stacks.count("Current thread " if _HAS_CPU_TIMER else "Timeout (") >= _STUCK_S
