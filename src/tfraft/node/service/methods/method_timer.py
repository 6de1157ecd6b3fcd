"""Stops methods of replicated objects that run for too long.

A second thread raises `Overdue` in the thread of the node, as Ctrl+C would raise KeyboardInterrupt. A trace function
would need no second thread, but would slow down every method and the whole process. A call in C,
such as `time.sleep`, is not interrupted: the method is stopped when it returns.
"""

import ctypes
import threading
from collections.abc import Callable
from time import monotonic, sleep
from typing import Any, Final

from tfraft.node.busy import BusyWatch
from tfraft.node.work_clock import RESOLUTION_S, WorkClock
from tfraft.objects.user_code import Overdue
from tfraft.store.scripting.runner import ScriptStopped

TICK_S: Final = 0.05
"""How often the second thread checks the running method."""


class Interruptible:
    """Lets another thread raise Overdue in work that this thread runs, and nowhere else."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.current: object = None
        """Identifies the work that is running."""
        self._thread_id = 0

    def run(self, call: object, work: Callable[[], Any]) -> Any:
        """The result of `work`, which `call` identifies. Overdue is raised only inside this function."""
        try:
            self._thread_id = threading.get_ident()
            self.current = call
            return work()
        finally:
            self.current = None
            with self.lock:  # The other thread may be about to raise it.
                pass
            _receive_interruption()

    def interrupt(self) -> None:
        """Raise Overdue in the `current` work. The caller must hold `lock` while it reads `current` and calls this."""
        ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(self._thread_id), ctypes.py_object(Overdue))


class MethodTimer:
    """Limits work to `limit_s`, until the node of `busy` stops.

    Each check counts at most 4 × `TICK_S` of running time, so that a pause of the whole process stops no method. Time
    in which methods wait counts as work for `busy` and `clock`, so that it causes no election, and rounds of drafts end
    in time."""

    def __init__(self, limit_s: float, busy: BusyWatch, clock: WorkClock) -> None:
        self._limit_s = limit_s
        self._busy = busy
        self._clock = clock
        self._work = Interruptible()
        self._overdue: object = None
        threading.Thread(target=self._watch, name="method timer", daemon=True).start()

    def run(self, work: Callable[[], Any]) -> Any:
        """The result of `work`. Raises ScriptStopped if the work takes too long, even if it catches the
        interruption."""
        call = object()
        began = monotonic()
        try:
            result = self._work.run(call, work)
        except BaseException:
            if self._overdue is not call:
                raise
        else:
            if self._overdue is not call:
                return result
        finally:
            if (took_s := monotonic() - began) > RESOLUTION_S:
                with self._work.lock:
                    self._count(min(took_s, 2 * TICK_S))  # The other thread has counted the rest.
        raise ScriptStopped(f"it ran for more than {self._limit_s:g} s (script_time_limit_s)")

    def _count(self, seconds: float) -> None:
        waited_s = self._busy.waited_s + seconds
        self._clock.waited_s = waited_s
        self._busy.waited_s = waited_s

    def _watch(self) -> None:
        previous_call = None
        checked_at = monotonic()
        running_s = 0.0
        while not self._busy.is_stopped:
            sleep(TICK_S)
            tick_s = min(monotonic() - checked_at, 4 * TICK_S)
            checked_at = monotonic()
            with self._work.lock:
                call = self._work.current
                if call is None or call is not previous_call:
                    previous_call = call
                    running_s = 0.0
                    continue
                running_s += tick_s
                self._count(tick_s)
                if running_s >= self._limit_s:
                    self._overdue = call
                    self._work.interrupt()


def _receive_interruption() -> None:
    """Does nothing, but calling it delivers a pending Overdue: the interpreter checks for one whenever a function
    begins."""
