"""Makes a running script check its time limit, from another thread.

A script checks the limit after every 1,000 instructions, or 100 if it uses much memory. But one instruction that
compares, joins or converts strings of many megabytes can take a second, and checking after each instruction would slow
down all scripts. Lua allows changing the interval of its hook at any moment, even from a signal handler. Only its C
interface offers that, so this file calls it with ctypes. lupa for Windows hides that interface: there, only the usual
checks remain.
"""

import ctypes
from typing import Any, Final

# LUA_MASKCOUNT and LUA_GLOBALSINDEX in lua.h.
_COUNT_MASK: Final = 8
_GLOBALS: Final = -10002
_ADDRESS: Final = ctypes.c_void_p

_Thread = tuple[ctypes.c_void_p, object]
"""The address of a thread of Lua, and an object that keeps it from being freed."""


def _address_in(text: bytes) -> ctypes.c_void_p:
    """The address in the result of Lua's `tostring` for a thread."""
    return _ADDRESS(int(text.split()[1], 16))


class Interrupts:
    """The interrupts of one interpreter. They have no effect before `attach`, and after `close`."""

    def __init__(self) -> None:
        self._api: Any = None
        self._interval = 0
        self._is_interrupted = False
        self._main: list[_Thread] = []
        self._coroutine: list[_Thread] = []

    def attach(self, lua: Any, path: str, interval: int) -> None:
        """Use the interpreter `lua` of the extension module at `path`, unless that hides the functions of Lua.

        Its hook must be set, to run every `interval` instructions."""
        self._api = ctypes.PyDLL(path)
        self._interval = interval
        if hasattr(self._api, "lua_sethook"):
            self._api.lua_gethook.restype = _ADDRESS
            self._main = [(self._find_main_thread(lua), lua)]

    def _find_main_thread(self, lua: Any) -> ctypes.c_void_p:
        """The address of Lua's main thread. Lua 5.1 does not expose it to scripts, so this registers the C function
        `lua_pushthread` as a Lua function, and calls it."""
        other = _address_in(lua.execute(b"other = coroutine.create(function() end) return tostring(other)"))
        self._api.lua_pushcclosure(other, self._api.lua_pushthread, 0)
        self._api.lua_setfield(other, _GLOBALS, b"current_thread")
        return _address_in(lua.execute(b"other = nil return tostring(current_thread())"))

    def now_running(self, text: bytes | None, holder: object) -> None:
        """Note the coroutine that runs from now on, as `tostring` shows it, or None for the script itself."""
        self.resume()
        if text and self._main:
            keep_alive = (holder, self._main)
            self._coroutine = [(_address_in(text), keep_alive)]
        else:
            self._coroutine = []

    def interrupt(self) -> None:
        """Call the hook after every instruction, until `resume`. Any thread may call this."""
        self._set_interval(1)
        self._is_interrupted = True

    def resume(self) -> None:
        """Return to the usual interval."""
        if self._is_interrupted:
            self._is_interrupted = False
            self._set_interval(self._interval)

    def close(self) -> None:
        """Release the interpreter, which refers to this object."""
        self._main = []
        self._coroutine = []

    def _set_interval(self, instructions: int) -> None:
        for address, _holder in self._main + self._coroutine:
            hook = _ADDRESS(self._api.lua_gethook(address))
            self._api.lua_sethook(address, hook, _COUNT_MASK, instructions)
