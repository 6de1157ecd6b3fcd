"""Hides the data of the store from Python's garbage collector, whose pauses would otherwise grow with them.

The collector looks for reference cycles in all containers that it tracks, and no other thread runs meanwhile, not
even the thread that reports a busy server (`node/busy.py`). Values never refer back to their containers, so reference
counts alone free them. Each container whose number or size grows with the data is therefore untracked when it is
created or stored. The collector keeps its settings, and still finds the cycles among all other objects of the process.

Python tracks every new dict, also an empty one or a copy. An untracked dict stays so when items are put into it. But
Python 3.14, unlike 3.15, tracks an empty dict again when a tracked one is merged into it.
"""

import ctypes
from collections.abc import Callable
from gc import is_tracked
from typing import Any, Final


def _function_in(library: Any) -> Callable[[object], object]:
    """Python's function that untracks an object; one that does nothing if the program does not export it."""
    try:
        return ctypes.PYFUNCTYPE(None, ctypes.py_object)(("PyObject_GC_UnTrack", library))
    except AttributeError:
        return id


_untrack: Final = _function_in(ctypes.pythonapi)


def untracked[T](value: T) -> T:
    """The same object, no longer tracked. It would never be freed if it became part of a reference cycle."""
    if is_tracked(value):
        _untrack(value)
    return value
