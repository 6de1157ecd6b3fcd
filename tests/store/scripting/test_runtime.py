"""The Lua interpreter."""

from hashlib import sha256

import pytest

from tfraft.store import Store, codec
from tfraft.store.scripting import runtime
from tfraft.store.scripting.bytecode import without_lines
from tfraft.store.scripting.runtime import Runtime

pytestmark = pytest.mark.lua


def test_lua_has_no_access_to_the_attributes_of_python_functions():
    lua = Runtime(1 << 20, {"call": len})._lua
    with pytest.raises(AttributeError, match="no access"):
        lua.execute(b"local run = ... return run.__globals__", len)


def test_bytecode_of_another_platform_is_not_changed():
    assert without_lines(b"\x1bLuaQ of a machine with 32 bits") == b"\x1bLuaQ of a machine with 32 bits"


def test_an_error_during_the_conversion_of_a_reply_is_returned(any_store):
    reply = any_store.apply(codec.encode([b"EVAL", b"return {map = {[{}] = 1}}", b"0"]))
    assert reply == b"-ERR a table with a table as a key has no order that is the same on all servers\r\n"


def test_lua_has_no_debug_library():
    assert Store().query(codec.encode([b"SCRIPT", b"DEBUG", b"YES"])) == b"-ERR there is no debugger for scripts\r\n"


def test_the_libraries_of_scripts_in_old_logs_are_unchanged():
    """Their instructions and their memory decide where such a script was stopped. Changes belong into draft.lua."""
    sources = b"".join(source for name, source in sorted(runtime._SOURCES.items()) if name not in runtime._NEWER)
    assert sha256(sources).hexdigest() == "8f5d574ff7649256f549f63b4be5342af052c1c360d46d1757345c5b7fe1def7"
