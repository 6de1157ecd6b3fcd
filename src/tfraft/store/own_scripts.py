"""Runs the scripts of a store that is used without a node, as in `tf-raft learn run`.

As on a leader, a script runs on a draft, and then its effects are applied, so a script that is stopped changes nothing.
But here each replica runs the script itself, and all must come to the same result. So each script gets a new
interpreter, sees no time, cannot traverse a table whose order depends on addresses, and is stopped after a number of
steps.

A single call of a C function can take long, so there is also a time limit, if the store was given a clock. Replicas may
differ after a script that ends close to that limit.
"""

from collections.abc import Callable
from typing import ClassVar, Final

from tfraft.errors import PackageMissing
from tfraft.store import replies
from tfraft.store.command import Command
from tfraft.store.draft import draft_of
from tfraft.store.scripting.effects import apply_effects
from tfraft.store.scripting.runner import ScriptLimits, ScriptRunner, ScriptStopped
from tfraft.store.scripting.runtime import NEEDS_LUPA, Runtime, has_lua
from tfraft.store.state.database import Database

MAX_STEPS: Final = 200_000
"""A step is a command, or about 100 instructions."""
_STEPS_PER_CHECK: Final = 10
"""Lua reads the clock every 1,000 instructions, which are this many steps."""
MAX_TIME_S: Final = 10.0
MEMORY_BYTES: Final = 256 * 1024 * 1024
"""The memory limit of a script. Garbage counts, too, unless the script collects it."""
EFFECT_BYTES: Final = 64 * 1024 * 1024
"""The limit for the total size of a script's writes."""


class _RepeatableRuntime(Runtime):
    _COUNTS: ClassVar = {**Runtime._COUNTS, "is_repeated": 1}


class _CountingRunner(ScriptRunner):
    """Runs one script. Its clock returns the number of steps, which jumps beyond the limit after `MAX_TIME_S`."""

    _RUNTIME = _RepeatableRuntime
    _RESERVED_REPLIES = ()
    """Empty, because these scripts may come from a log, and must have the same replies in every release."""
    _IS_FROM_LOG = True

    def __init__(self, seconds: Callable[[], float]) -> None:
        super().__init__(ScriptLimits(MAX_STEPS, MEMORY_BYTES, EFFECT_BYTES), self._count_steps)
        self.on_command = self._count_command
        self.steps = 0
        self._seconds = seconds
        self._ends_at = seconds() + MAX_TIME_S

    def _count_steps(self) -> float:
        self.steps += _STEPS_PER_CHECK if self._seconds() < self._ends_at else 2 * MAX_STEPS
        return self.steps

    def _count_command(self, database: Database, command: Command, words: list[bytes]) -> None:
        # A command is one step, but the runner has just read the clock for it, which has added `_STEPS_PER_CHECK`.
        self.steps += 1 - _STEPS_PER_CHECK

    def close(self) -> None:
        if self._has_runtime:
            self.runtime.close()


def run_own_script(database: Database, args: list[bytes]) -> bytes:
    """Execute a command with the flag `runs_lua`, and return its reply. Raises PackageMissing without Lua."""
    if not has_lua():  # After an error reply, this replica would differ from those that have Lua.
        raise PackageMissing(NEEDS_LUPA)
    draft = draft_of(database.shared, database.time_ms)
    runner = _CountingRunner(database.shared.script_clock)
    try:
        result = runner.run(draft.database(database.number), args)
    except ScriptStopped as stopped:
        too_long = f"it took more than {MAX_STEPS:,} steps or {MAX_TIME_S:g} s"
        reason = too_long if runner.steps > MAX_STEPS else str(stopped)
        return replies.error(f"ERR the script was stopped, and has changed nothing: {reason}".encode())
    finally:
        runner.close()
        draft.databases.clear()
    if args[0].upper().endswith(b"_RO"):
        return result.reply
    return apply_effects(database, result.effects.as_command(result.sha, result.reply))
