"""Runs the scripts that are in the log itself, with the same result on every server.

Old logs contain these scripts, those of cluster version 2, and must replay to the same state. Their outcomes must
never change, even where they are caused by bugs that are fixed for new scripts (see `scripting/effects.py`).

Time and memory are not measured: a script is stopped after a fixed number of instructions, and may allocate a fixed
amount of memory. What it has written remains. Garbage counts, too: the collector runs only between scripts, because its
timing would depend on earlier scripts, and can change the order of the keys in a table.

A server runs scripts in one long-lived interpreter, whose memory still holds the garbage of earlier scripts. So the
server cannot tell exactly whether a script needs too much memory. If a script uses up the memory of this interpreter,
it is run again in a new interpreter, which is the same on all servers and has much more memory. Its commands are not
executed twice: the second run gets the results of the first run.

Lua crashes if `unpack` gets a range whose length overflows an integer. A check would add instructions, and so change
where other scripts are stopped. Therefore, a script that may pass a range is first tried on a draft, with the check.
"""

import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Any, ClassVar, Final

from tfraft.store import replies
from tfraft.store.draft import draft_of
from tfraft.store.failures import CommandFailed
from tfraft.store.scripting.bytecode import in_all_functions
from tfraft.store.scripting.calls import ScriptCalls
from tfraft.store.scripting.runtime import LuaFunction, OutOfMemory, Runtime, reply_of
from tfraft.store.scripting.shebang import Flags, parse_shebang
from tfraft.store.scripting.stored import note_use, parse_call, sha_of
from tfraft.store.state.database import Database, Shared
from tfraft.store.state.libraries import Script
from tfraft.support.record import record

MEMORY_BYTES: Final = 128 * 1024 * 1024
"""All that a script may allocate, including garbage."""
_KEPT_MEMORY_BYTES: Final = MEMORY_BYTES // 4
"""The memory of the long-lived interpreter. A script that fits into its free part also fits into a new interpreter."""
_GARBAGE_BYTES: Final = 1024 * 1024
"""How much garbage is collected at a time. This takes 0.3 ms, and memory that is used again soon is in a cache."""

_TOO_LARGE: Final = b"ERR the script was stopped after it had allocated %d MiB" % (MEMORY_BYTES >> 20)
_OVERFLOW: Final = b"ERR too many results to unpack"
_MAY_UNPACK_RANGE: Final = re.compile(rb"(?<!cmsgpack\.)\bunpack\b(?!\(\w+\))|\b(_G|getfenv|loadstring|load)\b")
_CHECK_UNPACK: Final = b"""
local lib, on_overflow = ...
local unpack, tonumber, type = unpack, tonumber, type
local function as_c_int(number)
  local whole = number < 0 and -math.floor(-number) or math.floor(number)
  return math.abs(whole) < 2 ^ 63 and (whole % 2 ^ 32 + 2 ^ 31) % 2 ^ 32 - 2 ^ 31 or 0
end
function lib.globals.unpack(...)
  local values, first, last = ...
  if first and type(values) == "table" then
    first, last = tonumber(first), last == nil and #values or tonumber(last)
    if first and last and as_c_int(last) - as_c_int(first) + 1 >= 2 ^ 31 then
      on_overflow()
      lib.raise("too many results to unpack")
    end
  end
  return unpack(...)
end
"""


class _CountingRuntime(Runtime):
    """An interpreter that stops a script after 20 million instructions (0.1 to 0.3 s) or 200,000 commands (0.5 s)."""

    _COUNTS: ClassVar = {"instructions": 20_000_000, "calls": 200_000}
    _ADDITIONS = ()
    _change_calls = staticmethod(in_all_functions)

    collect_above_bytes = _GARBAGE_BYTES
    """How much memory may be in use before the garbage is collected."""

    def collect_garbage(self) -> None:
        super().collect_garbage()
        self._collect(b"stop")  # The collection has started the collector.
        self.collect_above_bytes = self.used_bytes() + _GARBAGE_BYTES


class _TrialRuntime(_CountingRuntime):
    """Checks the ranges of `unpack`, and allows for the instructions that this takes."""

    _COUNTS: ClassVar = {"instructions": 300_000_000, "calls": 200_000}

    def __init__(self, memory_bytes: int, host: dict[str, LuaFunction], on_overflow: Callable[[], None]) -> None:
        super().__init__(memory_bytes, host)
        self._lua.execute(_CHECK_UNPACK, self._shared, on_overflow)


class _RepeatableCalls(ScriptCalls):
    """Keeps the results, so that the script can be repeated in another interpreter without executing its commands
    twice."""

    def begin(self, database: Database, may_write: bool) -> None:
        super().begin(database, may_write)
        self._results: list[Any] = []
        self._repeated: Iterator[Any] = iter(())
        self._replied_bytes = 0

    def repeat(self, runtime: Runtime) -> None:
        """Prepare for running the same script again, in `runtime`.

        Its calls get the recorded results. When those run out, commands are executed again."""
        results = self._results
        # The database is the one that the script had selected when it was interrupted.
        self.begin(self._database, self._may_write)
        self._repeated = iter(results)
        self.runtime = runtime

    def _seed(self) -> int:
        return int(self._result(super()._seed))

    def _execute(self, arguments: list[Any]) -> bytes:
        return bytes(self._result(super()._execute, arguments))

    def _check_size(self, size_bytes: int) -> None:
        """Also limits all replies together: Lua stores equal strings only once, but here all of them are kept."""
        self._replied_bytes += size_bytes
        if self._replied_bytes > self.runtime.memory_bytes:
            raise OutOfMemory
        super()._check_size(size_bytes)

    def _result(self, compute: Callable[..., Any], *args: Any) -> Any:
        """The next recorded result of the first run. If none is left, calls `compute` and records its result."""
        for result in self._repeated:
            return result
        result = compute(*args)
        self._results.append(result)
        return result


@record
class CompiledScript:
    """A valid script. `function` is None if it needs too much memory to be kept, and has to be compiled again."""

    name: bytes
    text: bytes
    flags: Flags
    function: LuaFunction | None
    may_unpack_range: bool = False


class Interpreter:
    """Compiles and runs scripts, and keeps the compiled ones."""

    def __init__(self) -> None:
        self._calls = _RepeatableCalls()
        self._runtime: _CountingRuntime | None = None
        self.scripts: dict[bytes, CompiledScript] = {}
        """Scripts that have been compiled, by their SHA-1."""
        self._trial: _Trial | None = None

    def compile(self, name: bytes, text: bytes) -> CompiledScript:
        """Compile the script whose SHA-1 is `name`. Raises CommandFailed if it is not valid."""
        flags, code = parse_shebang(text, may_be_empty=False)
        runtime = self._kept_runtime()
        may_unpack = _MAY_UNPACK_RANGE.search(code) is not None
        try:
            try:
                script = CompiledScript(name, text, flags, runtime.compile(code), may_unpack)
                self.scripts[name] = script
            except OutOfMemory:
                self._discard_runtime()
                runtime = self._new_runtime(MEMORY_BYTES)
                runtime.compile(code)
                runtime.close()
                script = CompiledScript(name, text, flags, None, may_unpack)
        except OutOfMemory:
            raise CommandFailed(_TOO_LARGE) from None
        return script

    def run(
        self, script: CompiledScript, key_count: int, arguments: list[bytes], database: Database, may_write: bool
    ) -> bytes:
        """Run a script and return its reply in RESP3. The first `key_count` arguments are keys."""
        if script.may_unpack_range:
            self._trial = self._trial or _Trial()
            if self._trial.overflows(script, key_count, arguments, database, may_write):
                return replies.error(_OVERFLOW)
        return self._run(script, key_count, arguments, database, may_write)

    def _run(
        self, script: CompiledScript, key_count: int, arguments: list[bytes], database: Database, may_write: bool
    ) -> bytes:
        calls = self._calls
        runtime = self._runtime or self._kept_runtime()
        calls.begin(database, may_write)
        try:
            if script.function is None:
                raise OutOfMemory
            result = runtime.run(script.function, key_count, arguments)
            if runtime.used_bytes() > runtime.collect_above_bytes:
                runtime.collect_garbage()
                if runtime.used_bytes() > _KEPT_MEMORY_BYTES // 8:
                    self._discard_runtime()
        except OutOfMemory:
            self._discard_runtime()
            result = None if calls.failure else self._run_again(script, key_count, arguments)
        if calls.failure is not None:
            failure = calls.failure
            calls.failure = None
            raise failure
        return reply_of(script.name, result)

    def _run_again(self, script: CompiledScript, key_count: int, arguments: list[bytes]) -> Any:
        runtime = self._new_runtime(MEMORY_BYTES)
        self._calls.repeat(runtime)
        try:
            return runtime.run(runtime.compile(parse_shebang(script.text)[1]), key_count, arguments)
        except OutOfMemory:
            return b"reply", replies.error(_TOO_LARGE)
        finally:
            runtime.close()

    def _kept_runtime(self) -> _CountingRuntime:
        if self._runtime is None:
            self._runtime = self._calls.runtime = self._new_runtime(_KEPT_MEMORY_BYTES)
        return self._runtime

    def _new_runtime(self, memory_bytes: int) -> _CountingRuntime:
        return _CountingRuntime(memory_bytes, self._calls.functions())

    def _discard_runtime(self) -> None:
        self.scripts.clear()
        assert self._runtime is not None, "it has just been used"
        self._runtime.close()
        self._runtime = None


class _Trial(Interpreter):
    """Runs a script on a draft (`store/draft.py`), to find out whether it would crash Lua."""

    _has_overflowed = False

    def overflows(
        self, script: CompiledScript, key_count: int, arguments: list[bytes], database: Database, may_write: bool
    ) -> bool:
        """Whether the script passes `unpack` too long a range. `database` is not changed."""
        self._has_overflowed = False
        draft = draft_of(database.shared, database.time_ms).database(database.number)
        with suppress(CommandFailed):
            compiled = self.scripts.get(script.name) or self.compile(script.name, script.text)
            self._run(compiled, key_count, arguments, draft, may_write)
        return self._has_overflowed

    def _new_runtime(self, memory_bytes: int) -> _CountingRuntime:
        return _TrialRuntime(memory_bytes, self._calls.functions(), self._note_overflow)

    def _note_overflow(self) -> None:
        self._has_overflowed = True


def interpreter_of(shared: Shared) -> Interpreter:
    """The interpreter for the scripts of a store, created on first use."""
    interpreter: Interpreter | None = shared.caches.get(Interpreter)
    if interpreter is None:
        interpreter = shared.caches[Interpreter] = Interpreter()
    return interpreter


def run_logged_script(database: Database, args: list[bytes]) -> bytes:
    """Execute a SCRIPT LOAD, or an EVAL in any of its forms."""
    interpreter = interpreter_of(database.shared)
    if args[0].upper() == b"SCRIPT":
        sha = sha_of(args[2])
        if sha not in interpreter.scripts:
            interpreter.compile(sha, args[2])
        note_use(database.shared, sha, Script(args[2], is_loaded=True))
        return replies.bulk(sha)
    call = parse_call(database.shared, args)
    compiled = interpreter.scripts.get(call.sha) or interpreter.compile(call.sha, call.script.text)
    may_write = call.may_write(compiled.flags)
    if not call.only_reads and not call.script.is_loaded:
        note_use(database.shared, call.sha, call.script)
    return interpreter.run(compiled, call.key_count, args[3:], database, may_write)
