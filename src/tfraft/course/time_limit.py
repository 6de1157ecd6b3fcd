"""Ends a process when a student's code takes too long, in a way that does not depend on the load of the machine.

A thread looks at the main thread several times a second. It counts CPU time, and the looks at which the main thread was
still at the same instruction, as in `sleep` or `input`. Time in which other processes have the processor counts as
neither. A loop in C, such as `sum(range(10**15))`, stops that thread as well. Then `faulthandler` writes the stack to a
file once a second, and the parent process notices that with `is_stuck`.

That second is CPU time where the system has such a timer. A timer in real time also expires after a pause of the
process, and `faulthandler` can then crash, because it reads the stack while the main thread changes it.
"""

import faulthandler
import os
import signal
import sys
import threading
import time
from math import inf
from typing import IO, Final

TIME_IS_UP: Final = 124
"""The exit code, which is also that of the program `timeout`."""
_LOOK_S: Final = 0.1
_STUCK_S: Final = 10
_HAS_CPU_TIMER: Final = hasattr(signal, "setitimer") and hasattr(faulthandler, "register")


class TimeLimit:
    """Allows this process `run_s` seconds for each run, and `total_s` for all. Create it in the main thread.

    When the time is up, it writes the stack to `stacks`, if that is given, and exits with TIME_IS_UP."""

    def __init__(self, run_s: float, total_s: float, stacks: IO[bytes] | None = None) -> None:
        self._run_s = run_s
        self._stacks = stacks
        self._waited_s = 0.0
        self._ends_s = self._used_s() + total_s
        self._run_ends_s = inf
        if stacks is not None and _HAS_CPU_TIMER:
            faulthandler.register(signal.SIGPROF, stacks)
        self._postpone_stacks()
        threading.Thread(target=self._watch, args=(threading.get_ident(),), daemon=True).start()

    def begin_run(self) -> None:
        """Start the time of the next run."""
        self._run_ends_s = self._used_s() + self._run_s

    def _used_s(self) -> float:
        return time.process_time() + self._waited_s

    def _postpone_stacks(self) -> None:
        if self._stacks is not None:
            if _HAS_CPU_TIMER:
                signal.setitimer(signal.ITIMER_PROF, 1.0, 1.0)
            else:
                faulthandler.dump_traceback_later(1.0, repeat=True, file=self._stacks)
            self._stacks.seek(0)
            self._stacks.truncate()

    def _watch(self, main_thread: int) -> None:
        last_place, last_cpu_s = None, 0.0
        while self._used_s() <= min(self._run_ends_s, self._ends_s):
            time.sleep(_LOOK_S)
            self._postpone_stacks()
            frame, cpu_s = sys._current_frames()[main_thread], time.process_time()
            place = frame.f_code, frame.f_lasti
            if place == last_place:
                self._waited_s += max(_LOOK_S - (cpu_s - last_cpu_s), 0.0)
            last_place, last_cpu_s = place, cpu_s
        if self._stacks is not None:
            faulthandler.dump_traceback(self._stacks)
        os._exit(TIME_IS_UP)


def is_stuck(stacks: str) -> bool:
    """Whether the process that has written these stacks is in a loop that its `TimeLimit` cannot end."""
    return stacks.count("Current thread " if _HAS_CPU_TIMER else "Timeout (") >= _STUCK_S
