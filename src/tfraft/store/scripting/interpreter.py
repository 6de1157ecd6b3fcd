"""Runs scripts with the same result on every server.

A server runs scripts in an interpreter that it keeps, with all that earlier ones have left in memory. So it cannot tell
exactly whether a script needs too much memory. If a script uses up the memory of this interpreter, it is run again in a
new one, which is the same on all servers and has much more. Its commands are not executed twice: the second run gets
the results of the first one.
"""

from typing import Any, Final

from tfraft.record import record
from tfraft.store import replies
from tfraft.store.database import Database
from tfraft.store.failures import CommandFailed
from tfraft.store.scripting.calls import ScriptCalls
from tfraft.store.scripting.runtime import InvalidScript, LuaFunction, OutOfMemory, Runtime
from tfraft.store.scripting.shebang import Flags, InvalidShebang, parse_shebang

MEMORY_BYTES: Final = 128 * 1024 * 1024
"""All that a script may allocate, including garbage."""
_KEPT_MEMORY_BYTES: Final = MEMORY_BYTES // 4
"""The memory of the interpreter that is kept. Scripts that fit into the rest of it also fit into a new interpreter."""

_TOO_LARGE: Final = b"ERR the script was stopped after it had allocated %d MiB" % (MEMORY_BYTES >> 20)


@record
class CompiledScript:
    """A valid script. `function` is None if it needs too much memory to be kept, and has to be compiled again."""

    name: bytes
    text: bytes
    flags: Flags
    function: LuaFunction | None


class Interpreter:
    """Compiles and runs scripts, and keeps the compiled ones."""

    def __init__(self) -> None:
        self._calls = ScriptCalls()
        self._runtime: Runtime | None = None
        self.scripts: dict[bytes, CompiledScript] = {}
        """Scripts that have been compiled, by their SHA-1."""

    def compile(self, name: bytes, text: bytes) -> CompiledScript:
        """Compile the script whose SHA-1 is `name`. Raises CommandFailed if it is not valid."""
        try:
            flags, code = parse_shebang(text)
        except InvalidShebang as error:
            raise CommandFailed(b"ERR " + str(error).encode(errors="surrogateescape")) from None
        runtime = self._kept_runtime()
        try:
            try:
                self.scripts[name] = script = CompiledScript(name, text, flags, runtime.compile(code))
            except OutOfMemory:
                self._forget_all()
                runtime = self._new_runtime()
                runtime.compile(code)
                runtime.close()
                script = CompiledScript(name, text, flags, None)
        except InvalidScript as error:
            raise CommandFailed(b"ERR Error compiling script (new function): " + error.args[0]) from None
        except OutOfMemory:
            raise CommandFailed(_TOO_LARGE) from None
        return script

    def run(
        self, script: CompiledScript, key_count: int, arguments: list[bytes], database: Database, may_write: bool
    ) -> bytes:
        """Run a script and return its reply in RESP3. The first `key_count` arguments are keys."""
        calls, runtime = self._calls, self._runtime or self._kept_runtime()
        calls.begin(database, may_write)
        try:
            if script.function is None:
                raise OutOfMemory
            result = runtime.run(script.function, key_count, arguments)
            if runtime.used_bytes() > runtime.most_bytes:
                runtime.collect_garbage()
                if runtime.used_bytes() > _KEPT_MEMORY_BYTES // 8:
                    self._forget_all()
        except OutOfMemory:
            self._forget_all()
            result = None if calls.failure else self._run_again(script, key_count, arguments)
        if calls.failure is not None:
            failure, calls.failure = calls.failure, None
            raise failure
        return b":%d\r\n" % result if type(result) is int else _reply_of(script.name, result)

    def _run_again(self, script: CompiledScript, key_count: int, arguments: list[bytes]) -> Any:
        runtime = self._new_runtime()
        self._calls.repeat(runtime)
        try:
            return runtime.run(runtime.compile(parse_shebang(script.text)[1]), key_count, arguments)
        except OutOfMemory:
            return b"reply", replies.error(_TOO_LARGE)
        finally:
            runtime.close()

    def _kept_runtime(self) -> Runtime:
        if self._runtime is None:
            self._runtime = self._calls.runtime = Runtime(_KEPT_MEMORY_BYTES, self._calls.functions())
        return self._runtime

    def _new_runtime(self) -> Runtime:
        return Runtime(MEMORY_BYTES, self._calls.functions())

    def _forget_all(self) -> None:
        self.scripts.clear()
        assert self._runtime is not None, "it has just been used"
        self._runtime.close()
        self._runtime = None


def _reply_of(name: bytes, result: Any) -> bytes:
    """The reply for the result of `Runtime.run`."""
    match result:
        case bytes():
            return b"$%d\r\n%b\r\n" % (len(result), result)
        case None | False:
            return replies.NIL
        case True:
            return b":1\r\n"
        case float():
            # Outside of this range, the result is that of the cast in C.
            return b":%d\r\n" % (int(result) if -(2.0**63) <= result < 2.0**63 else -(2**63))
        case (b"reply", reply):
            return bytes(reply)
        case (b"error", text, position):
            return replies.error(b"%b script: %b, on %b." % (text, name, position))
        case _:
            return replies.error(result[1])
