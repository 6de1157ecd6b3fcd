"""Slow calls: methods, scripts and built-in commands that take virtual time at the server that runs them.

Virtual time stands still while a node runs. So a slow call only states its duration in its token, and returns at once.
The clocks of the node jump ahead by that time. After the event, the node is blocked until virtual time has caught up
(see `long_commands.py`), and only then do its messages and answers leave.

A built-in `slow_command` states no duration. It takes `MEMBER_S` for each member of each key that it names, at
every server that executes it.
"""

import re
from collections.abc import Callable, Iterable
from itertools import groupby
from typing import Any, Final

import msgspec

from tfraft.objects.definition import ReplicatedBase, command
from tfraft.store.command import Command
from tfraft.store.state.database import Database
from tfraft.testing.judge.history import Words

SLOW_TOKEN: Final = re.compile(rb"<\S+ takes (\d+) ms>")
TICK_S: Final = 0.001
"""The work clock also advances by this much whenever it is read, so that an endless script reaches its time limit."""
MEMBER_S: Final = 8e-6
LARGE_SET: Final = b"@S"
REPEATS: Final = 100
"""A slow command names `LARGE_SET` this often, so that a few hundred members suffice, and snapshots stay small."""

_SCRIPT: Final = b"redis.call('INCR', KEYS[1]) redis.call('SET', KEYS[2], ARGV[1]) return ARGV[1]"
"""A client may first try this script as a query. The INCR ends that attempt before the SET takes any time."""


class SlowObject(ReplicatedBase):
    """An object with a slow method."""

    calls: int = 0

    @command
    def work(self, token: str) -> str:
        """Takes the time that `token` states, and returns it."""
        self.calls += 1
        return token


def slow_token(name: bytes, duration_s: float) -> bytes:
    """The token of a call that takes this time. `name` must be unique, and have no spaces."""
    return b"<%b takes %d ms>" % (name, round(1000 * duration_s))


def slow_call(token: bytes, *, is_script: bool) -> Words:
    """The command for a slow call. Its reply contains the token."""
    if is_script:
        return b"EVAL", _SCRIPT, b"2", b"slow calls", b"last slow call", token
    return b"EVALMETHOD", b"SlowObject", b"work", msgspec.json.encode({"token": token.decode()})


def filling_command(duration_s: float) -> Words:
    """The command after which a `slow_command` takes this time."""
    count = round(duration_s / (REPEATS * MEMBER_S))
    return b"SADD", LARGE_SET, *(b"%d" % member for member in range(count))


def slow_command(token: bytes, *, writes: bool) -> Words:
    """A built-in command on `LARGE_SET`. Its token is the name of a missing set, so it takes hardly any real time."""
    start = (b"SINTERSTORE", b"intersection") if writes else (b"SINTERCARD", b"%d" % (REPEATS + 1))
    return *start, token, *[LARGE_SET] * REPEATS


class Processor:
    """Accounts for the time of the slow calls that one node runs."""

    def __init__(self) -> None:
        self.begun: list[bytes] = []
        """The tokens of the calls in the current event."""
        self.owed_s = 0.0
        """The total duration of these calls."""
        self.busy_until = 0.0
        """When the calls of the last event end. The clock of the node would go back if it continued earlier."""
        self._worked_s = 0.0
        self._ticks_s = -TICK_S

    def work_clock(self) -> float:
        """How long the node has worked, in seconds."""
        self._ticks_s += TICK_S
        return self._ticks_s + self._worked_s

    def run_method(self, work: Callable[[], Any]) -> Any:
        """See `MethodRunner.within_time_limit`."""
        result, writes = work()
        if isinstance(result, bytes):
            self._spend_on(result)
        return result, writes

    def on_command_of_script(self, database: Database, command: Command, words: list[bytes]) -> None:
        """See `ScriptServer.on_command`."""
        self._spend_on(words[-1])

    def on_built_in(self, database: Database, arguments: Iterable[bytes]) -> None:
        """Take the time for the built-in commands that were executed with these arguments."""
        members = len(database.get(LARGE_SET) or ())
        token = b""
        for word, equal_words in groupby(arguments):
            if word == LARGE_SET and members and len(list(equal_words)) == REPEATS:
                self._spend(token, REPEATS * members * MEMBER_S)
            token = word

    def end_event(self, now: float) -> None:
        """Record that the calls of the current event take their time from `now` on."""
        self.busy_until = now + self.owed_s
        self.begun = []
        self.owed_s = 0.0

    def _spend_on(self, data: bytes) -> None:
        if found := SLOW_TOKEN.search(data):
            self._spend(found[0], int(found[1]) / 1000)

    def _spend(self, token: bytes, duration_s: float) -> None:
        self.begun.append(token)
        self.owed_s += duration_s
        self._worked_s += duration_s
