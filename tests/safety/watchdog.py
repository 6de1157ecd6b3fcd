"""Ends an endless loop in the core, and names its place. It uses a thread, since Windows has no alarm signal."""

import ctypes
import sys
import threading
import time
from contextlib import contextmanager
from pathlib import Path
from traceback import walk_stack

from tests.safety.harm import Harm, Kind
from tests.safety.history import place_of

PATIENCE_S = 2.0
"""Of processor time, so that a busy machine makes no difference. A call of the core takes microseconds."""


class Stuck(BaseException):
    """Raised in the thread that loops. `except Exception` does not catch it."""


def calls_of_the_core(thread):
    """The frames in which the thread is now, the innermost first."""
    frames = [frame for frame, _ in walk_stack(sys._current_frames()[thread])]
    return [frame for frame in frames if Path(frame.f_code.co_filename).match("tfraft/core/*.py")]


@contextmanager
def endless_loops_as_harm():
    thread = threading.get_ident()
    ended = threading.Event()
    place = ""

    def watch():
        nonlocal place
        lasting = []
        since = 0.0
        while not ended.wait(0.2):
            calls = calls_of_the_core(thread)
            lasting = [frame for frame in lasting if frame in calls]
            if not lasting:
                lasting = calls
                since = time.process_time()
            elif time.process_time() - since > PATIENCE_S:
                code = lasting[0].f_code
                place = f"{code.co_name}, at {place_of(code.co_filename, lasting[0].f_lineno or code.co_firstlineno)}"
                ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(thread), ctypes.py_object(Stuck))
                return

    watcher = threading.Thread(target=watch, daemon=True)
    watcher.start()
    try:
        yield
    except Stuck:
        raise Harm(Kind.ENDLESS_LOOP, f"The core is in an endless loop in {place}.") from None
    finally:
        ended.set()
        watcher.join()
