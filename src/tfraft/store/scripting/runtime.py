"""A Lua 5.1 interpreter with the libraries of Redis, which runs one script at a time.

The libraries are the files in the directory `lua`. Scripts in old logs were stopped after a number of instructions,
including those of the libraries, so these files must never change (see `compat/scripts.py`). The exceptions are
draft.lua, functions.lua, shortcuts.lua and bounds.lua, which are loaded only for new scripts. Later changes to the
libraries are made in draft.lua.
"""

import struct
from collections.abc import Callable
from functools import cache
from hashlib import sha1
from importlib.util import find_spec
from math import inf
from pkgutil import get_data
from typing import Any, ClassVar, Final

from tfraft.errors import PackageMissing
from tfraft.store import replies
from tfraft.store.failures import CommandFailed
from tfraft.store.scripting.bytecode import in_outermost_function, why_unsafe, without_lines, without_tail_calls
from tfraft.store.scripting.c_locale import C_LOCALE, use_locale
from tfraft.store.scripting.interrupts import Interrupts
from tfraft.store.state.libraries import LibraryFunction

MAX_SEARCH_STEPS: Final = 10_000_000
"""Maximum steps of one search for a pattern in C, where instructions are not counted. Takes up to 0.1 s."""
NEEDS_LUPA: Final = "Lua scripts need the Python package lupa: run `pip install lupa` for all servers, and restart them"

_KIB: Final = 1024
_RESERVE_BYTES: Final = 256 * _KIB
"""Memory that must be free when Lua calls a Python function, because a memory error in Lua must not interrupt that
call."""
_DIRECT_ARGUMENTS: Final = 1000
"""More arguments are passed in several steps, as Lua's stack has room for only 8,000."""

_BASE: Final = ("support", "patterns", "replies", "sandbox")
_LIBRARIES: Final = ("bit", "struct", "cmsgpack", "cjson")
_NEWER: Final = ("draft", "functions", "shortcuts", "bounds")
"""The Lua files that the interpreter for old logs does not load."""
_SOURCES: Final = {name: get_data(__package__, f"lua/{name}.lua") for name in (*_BASE, *_LIBRARIES, "redis", *_NEWER)}
"""The files in the directory `lua`. They are read when the process starts: an upgrade may replace them while it runs,
and scripts would then have other results than on the other servers."""
_FLOATS: Final = {4: struct.Struct(">f"), 8: struct.Struct(">d")}

LuaFunction = Callable[..., Any]


def has_lua() -> bool:
    """Whether the package lupa, which contains Lua, is installed. It is imported only by the first script."""
    return find_spec("lupa") is not None


class OutOfMemory(Exception):
    """The script needs more memory than this interpreter has left."""


class Runtime:
    """An interpreter that may use `memory_bytes`, in addition to what its libraries need.

    `host` has the functions that Lua calls, by name; redis.lua describes them. They must not raise exceptions, which a
    script could catch. Raises PackageMissing if Lua or the libraries cannot be loaded."""

    _COUNTS: ClassVar = {"instructions": 100, "calls": 1 << 53}
    """After this many instructions or commands, the libraries call `lib.exhaust`."""
    _ADDITIONS: ClassVar[tuple[str, ...]] = _NEWER
    _change_calls = staticmethod(in_outermost_function)

    def __init__(self, memory_bytes: int, host: dict[str, LuaFunction]) -> None:
        self.interrupts = Interrupts()
        previous_locale = use_locale(C_LOCALE)
        try:
            self._start(memory_bytes, host)
        except ModuleNotFoundError as error:
            raise PackageMissing(NEEDS_LUPA) from error
        except Exception as error:
            raise PackageMissing(f"Lua scripts cannot run on this server: {error!r}") from error
        finally:
            use_locale(previous_locale)

    def _start(self, memory_bytes: int, host: dict[str, LuaFunction]) -> None:
        from lupa.lua51 import LuaError, LuaRuntime  # It may be missing: see `has_lua`.
        from lupa.lua51 import __file__ as path

        self._lua_error: type[Exception] = LuaError
        lua: Any = LuaRuntime(
            encoding=None,
            register_eval=False,
            register_builtins=False,
            unpack_returned_tuples=True,
            max_memory=memory_bytes,
            attribute_filter=_no_attributes,
        )
        self._lua = lua
        self.used_bytes: Callable[[], int] = lua.get_memory_used
        """Returns how much memory is in use, including garbage."""
        self.memory_bytes = memory_bytes
        total_bytes = lua.get_memory_used(total=True) - lua.get_memory_used() + memory_bytes
        limits = {
            **self._COUNTS,
            "search_steps": MAX_SEARCH_STEPS,
            "memory_kib": (total_bytes - _RESERVE_BYTES) // _KIB,
        }
        self._shared = lua.table()
        if self._ADDITIONS:
            host = host | {"now_running": self.interrupts.now_running, "find": bytes.find, "why_unsafe": why_unsafe}
        functions = _set_up(lua, self._shared, host | _HELPERS, limits, self._ADDITIONS)
        self._run, self._compile, self._load, self._add_arguments, self._collect = functions
        if self._ADDITIONS:  # The memory of the interpreter for old logs must not change.
            self.interrupts.attach(lua, path, limits["instructions"])

    def close(self) -> None:
        """Free the memory at once. The interpreter cannot be used afterwards."""
        self.interrupts.close()
        self.__dict__.clear()

    def compile(self, text: bytes, *, is_new: bool = False) -> LuaFunction:
        """Compile a script. Raises CommandFailed if it is not valid, or if it `is_new` and unsafe; or OutOfMemory."""
        return self._compile_with(self._compile, text, b"ERR Error compiling script (new function): ", is_new)

    def load_library(self, text: bytes, *, is_new: bool) -> list[tuple[LibraryFunction, LuaFunction]]:
        """Run the code of a library, and return its functions, each with a script for `run` that calls it.

        Raises CommandFailed if the code is not valid or fails, or if it `is_new` and unsafe; or OutOfMemory."""
        without_first_line = text[text.index(b"\n") :]
        code = self._compile_with(
            self._shared[b"compile_library"], without_first_line, b"ERR Error compiling function: ", is_new
        )
        script, registered = self._protected(self._shared[b"registering"], code)
        if (failure := self.run(script, 0, [])) is not None:
            raise CommandFailed(b"ERR Error registering functions: " + failure[1])
        # Lua counts from 1. Each row has a name, a description, flags and a script.
        rows = [registered[index + 1] for index in range(len(registered))]
        if not rows:
            raise CommandFailed(b"ERR No functions registered")
        return [(LibraryFunction(row[1], row[2], row[3].split()), row[4]) for row in rows]

    def _compile_with(self, compile_: LuaFunction, text: bytes, error: bytes, is_new: bool) -> LuaFunction:
        self.reserve(len(text))
        bytecode = self._protected(compile_, text)
        if type(bytecode) is tuple:
            raise CommandFailed(error + bytecode[1])
        if is_new and b"..." in text and (reason := why_unsafe(bytecode)):
            raise CommandFailed(error + reason)
        self.reserve(len(bytecode))
        script: LuaFunction = self._protected(self._load, without_tail_calls(bytecode, self._change_calls))
        return script

    def run(self, script: LuaFunction, key_count: int, arguments: list[bytes]) -> Any:
        """Run a compiled script, and return its result in the form that redis.lua describes.

        The first `key_count` arguments are keys. Raises OutOfMemory; the interpreter must then not be used any more."""
        self.reserve(len(b"".join(arguments)))  # Faster than adding the lengths.
        if len(arguments) > _DIRECT_ARGUMENTS:
            for first in range(0, len(arguments), _DIRECT_ARGUMENTS):
                self._protected(self._add_arguments, *arguments[first : first + _DIRECT_ARGUMENTS])
            arguments = []
        result = self._protected(self._run, script, key_count, *arguments)
        if type(result) is tuple and result[0] == b"memory":
            raise OutOfMemory
        return result

    def collect_garbage(self) -> None:
        """Free all unused memory."""
        self._collect(b"collect")

    def reserve(self, size_bytes: int) -> None:
        """Raise OutOfMemory unless Lua has memory for this many bytes. Passing data that do not fit would abort the
        process."""
        if self.used_bytes() + 2 * size_bytes + _RESERVE_BYTES > self.memory_bytes:
            raise OutOfMemory

    def _protected(self, function: LuaFunction, *args: Any) -> Any:
        previous_locale = use_locale(C_LOCALE)
        try:
            return function(*args)
        except self._lua_error as error:
            raise OutOfMemory from error
        finally:
            use_locale(previous_locale)


def reply_of(name: bytes, result: Any) -> bytes:
    """The reply for the result of `Runtime.run`."""
    match result:
        case int() if not isinstance(result, bool):
            return b":%d\r\n" % result
        case bytes():
            return b"$%d\r\n%b\r\n" % (len(result), result)
        case None | False:
            return replies.NIL
        case True:
            return b":1\r\n"
        case float():
            # Outside of this range, the result is the smallest integer, as with the cast in Redis's C code.
            return b":%d\r\n" % (int(result) if -(2.0**63) <= result < 2.0**63 else -(2**63))
        case (b"reply", reply):
            return bytes(reply)
        case (b"error", text, position):
            return replies.error(b"%b script: %b, on %b." % (text, name, position))
        case _:
            return replies.error(result[1])


_LOADER: Final = b"""
local collectgarbage, loadstring = collectgarbage, loadstring
collectgarbage("stop")
local function load_library(bytecode, ...)
    return loadstring(bytecode)(...)
end
return load_library, collectgarbage
"""
_COMPILER: Final = b"function(source) return string.dump(assert(loadstring(source, '=library'))) end"


@cache
def _library(name: str) -> bytes:
    """One of the files in the directory `lua`, compiled."""
    from lupa.lua51 import LuaRuntime

    return without_lines(LuaRuntime(encoding=None).eval(_COMPILER)(_SOURCES[name]))


def _set_up(
    lua: Any, shared: Any, host: dict[str, LuaFunction], limits: dict[str, int], additions: tuple[str, ...]
) -> tuple[LuaFunction, ...]:
    """Load the libraries, which fill the table `shared`. Returns the functions to run, compile and load scripts, to add
    arguments, and to collect garbage."""
    load_library, collect = lua.execute(_LOADER)
    host_table = _table(lua, host)
    limits_table = _table(lua, limits)

    def library(name: str) -> Any:
        return load_library(_library(name), shared, host_table, limits_table)

    for name in _BASE:
        library(name)
    libraries = {name: library(name) for name in _LIBRARIES}
    libraries["redis"], run, compile_, load, add_arguments = library("redis")
    shared[b"finish"](_table(lua, libraries))
    for name in additions:
        library(name)
    return run, compile_, load, add_arguments, collect


def _table(lua: Any, values: dict[str, Any]) -> Any:
    return lua.table_from({name.encode(): value for name, value in values.items()})


def _no_attributes(value: object, name: object, is_setting: bool) -> str:
    raise AttributeError("Lua has no access to Python objects")


def _float_to_bytes(number: float, size: int) -> bytes:
    try:
        return _FLOATS[size].pack(number)
    except OverflowError:
        return _FLOATS[4].pack(-inf if number < 0 else inf)  # Only the format with 4 bytes can overflow.


_HELPERS: Final[dict[str, LuaFunction]] = {
    "sha1": lambda text: sha1(text, usedforsecurity=False).hexdigest().encode(),
    "float_to_bytes": _float_to_bytes,
    "float_from_bytes": lambda text: _FLOATS[len(text)].unpack(text)[0],
}
