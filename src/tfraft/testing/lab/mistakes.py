"""Turns an exception or an endless loop in the core into harm, and names its place.

A thread watches for loops, since Windows has no alarm signal.
"""

import ctypes
import sys
import threading
import time
from bdb import BdbQuit
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from traceback import extract_tb, walk_stack
from types import FrameType
from typing import Final

from tfraft.errors import SettingError
from tfraft.testing.lab.harm import Harm, HarmKind

PATIENCE_S: Final = 2.0
"""Of processor time, so that a busy machine makes no difference. A call of the core takes microseconds."""
_PACKAGE: Final = Path(__file__).parents[2]


def place_of(filename: str, line: int | None) -> str:
    """Such as `src/tfraft/core/log.py:7`: our files have the names that they have in the repository."""
    path = Path(filename)
    if path.is_relative_to(_PACKAGE):
        path = "src/tfraft" / path.relative_to(_PACKAGE)
    return f"{path.as_posix()}:{line}"


def _is_in_core(filename: str) -> bool:
    return Path(filename).match("tfraft/core/*.py")


@contextmanager
def exceptions_as_harm() -> Iterator[None]:
    """Raise Harm instead of an exception of the block, unless a line of a scene is wrong."""
    try:
        yield
    except Harm, BdbQuit:
        raise
    except Exception as error:
        frames = extract_tb(error.__traceback__)
        in_core = [frame for frame in frames if _is_in_core(frame.filename)]
        if isinstance(error, SettingError) and not in_core:
            raise
        cause = f"{type(error).__name__} ({error})" if str(error) else type(error).__name__
        if in_core:
            places = [place_of(frame.filename, frame.lineno) for frame in reversed(in_core[-2:])]
            sentence = f"The core raises {cause} at {', called from '.join(places)}."
        else:
            place = place_of(frames[-1].filename, frames[-1].lineno)
            sentence = f"The lab cannot use the state or the output of the core: {cause} at {place}."
        raise Harm(HarmKind.EXCEPTION, sentence) from error


class _Stuck(BaseException):
    """Raised in the thread that loops. `except Exception` does not catch it."""


def _calls_of_the_core(thread: int) -> list[FrameType]:
    """The frames in which the thread is now, the innermost first."""
    frames = [frame for frame, _ in walk_stack(sys._current_frames()[thread])]
    return [frame for frame in frames if _is_in_core(frame.f_code.co_filename)]


@contextmanager
def endless_loops_as_harm() -> Iterator[None]:
    """End the block with Harm if one call of the core takes longer than `PATIENCE_S`."""
    if sys.platform == "emscripten":  # A browser has no threads. Its page ends a worker that does not answer.
        yield
        return
    thread = threading.get_ident()
    ended = threading.Event()
    place = ""

    def watch() -> None:
        nonlocal place
        lasting: list[FrameType] = []
        since = 0.0
        while not ended.wait(0.2):
            calls = _calls_of_the_core(thread)
            lasting = [frame for frame in lasting if frame in calls]
            if not lasting:
                lasting = calls
                since = time.process_time()
            elif time.process_time() - since > PATIENCE_S:
                code = lasting[0].f_code
                place = f"{code.co_name}, at {place_of(code.co_filename, lasting[0].f_lineno or code.co_firstlineno)}"
                ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(thread), ctypes.py_object(_Stuck))
                return

    watcher = threading.Thread(target=watch, daemon=True)
    watcher.start()
    try:
        yield
    except _Stuck:
        raise Harm(HarmKind.ENDLESS_LOOP, f"The core is in an endless loop in {place}.") from None
    finally:
        ended.set()
        watcher.join()
