"""Records which lines of a student's file run, and ends a call that runs too many.

`sys.monitoring` watches only that code. With `sys.settrace`, all code of the checks would run at half its speed.
"""

import sys
from collections.abc import Callable
from contextvars import ContextVar
from functools import cache
from types import CodeType
from typing import Final

from tfraft.errors import SettingError

MAX_LINES: Final = 20_000
"""Maximum number of lines that a call may execute. A function of the course needs fewer than 100."""

RAN: Final = ContextVar[list[int] | None]("ran", default=None)
"""The list that gets the lines of watched code. A line counts again when its function returns from it."""

_TOOL_IDS: Final = (4, 3, 5, 2, 1, 0)
"""All ids of `sys.monitoring`. Those of profilers, coverage and debuggers come last: such a tool may start later."""
_EVENTS: Final = sys.monitoring.events


class TooManyLines(BaseException):
    """Not an Exception, because a student's `except Exception` would catch that."""


@cache
def reserve_tool_id() -> int:
    """Our id in `sys.monitoring`. The first call takes a free one, or raises SettingError.

    Code that is not watched could get another verdict, so there is no check without an id."""
    tool_id = next((tool_id for tool_id in _TOOL_IDS if sys.monitoring.get_tool(tool_id) is None), None)
    if tool_id is None:
        others = ", ".join(str(sys.monitoring.get_tool(tool_id)) for tool_id in sorted(_TOOL_IDS))
        raise SettingError(f"the course needs sys.monitoring, but other tools have all its ids: {others}. Turn one off")
    sys.monitoring.use_tool_id(tool_id, "tf-raft")
    for event, callback in _CALLBACKS.items():
        sys.monitoring.register_callback(tool_id, event, callback)
    return tool_id


def watch(code: CodeType, *, is_on: bool = True) -> None:
    """Start or stop watching this code, with all functions in it."""
    sys.monitoring.set_local_events(reserve_tool_id(), code, sum(_CALLBACKS) if is_on else _EVENTS.NO_EVENTS)
    for inner in code.co_consts:
        if isinstance(inner, CodeType):
            watch(inner, is_on=is_on)


def _on_line(code: CodeType, line: int) -> None:
    if (ran := RAN.get()) is not None:
        ran.append(line)
        if len(ran) > MAX_LINES:
            raise TooManyLines


def _on_return(code: CodeType, offset: int, result: object) -> None:
    _on_line(code, sys._getframe(1).f_lineno)


def _on_jump(code: CodeType, source: int, target: int) -> object:
    """Count each turn of a loop inside one line, for which Python reports no new line."""
    line = sys._getframe(1).f_lineno
    if target > source or line != next(line for _, end, line in code.co_lines() if target < end):
        return sys.monitoring.DISABLE
    _on_line(code, line)
    return None


_CALLBACKS: Final[dict[int, Callable[..., object]]] = {
    _EVENTS.LINE: _on_line,
    _EVENTS.PY_RETURN: _on_return,
    _EVENTS.PY_YIELD: _on_return,
    _EVENTS.JUMP: _on_jump,
}
