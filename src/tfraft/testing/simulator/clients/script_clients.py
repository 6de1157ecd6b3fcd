"""Redis clients that mix scripts into their pipelines, and commands that add much more data than they contain.

Most scripts have the effect and the reply of a plain command, and are in the history as that command. The other scripts
are checked by `message_ledger.py`, and by the checksum of their effects.
"""

from typing import Final

from tfraft.store import replies
from tfraft.testing.judge.history import Words
from tfraft.testing.simulator.clients.deadline_races import RACE_KEYS
from tfraft.testing.simulator.clients.redis_clients import COUNTER, KEYS, RedisClient
from tfraft.testing.simulator.clients.workloads import (
    ADD_SCRIPT,
    AUDIT_SCRIPT,
    COUNTERS,
    EXPIRING_KEYS,
    READ_SCRIPT,
    STOPPED_SCRIPTS,
)
from tfraft.testing.simulator.machine.gauge import BALLAST
from tfraft.testing.simulator.message_ledger import MESSAGE_START
from tfraft.testing.simulator.random_streams import pick
from tfraft.testing.simulator.state_machine_checker import ALL_COMMANDS, STOPPED_KEY
from tfraft.testing.simulator.violation import Violation

_SET: Final = b"return redis.call('SET', KEYS[1], ARGV[1])"
_BRIEF: Final = b"brief"
_AUDITED: Final = (*KEYS, COUNTER, _BRIEF, ALL_COMMANDS, b"a", *COUNTERS, *EXPIRING_KEYS, *RACE_KEYS)
_PUBLISH: Final = b" redis.call('PUBLISH', 'news', ARGV[1]) "
_FIRST_WRITE: Final = b"redis.call('DEL', KEYS[1])"
"""Makes a script write at its start. After that, it is no longer refused for lack of memory or disk space."""
_EXPAND: Final = (b"SETRANGE", BALLAST, b"100", b"x")
_ADD_TO_BALLAST: Final = (b"EVAL", b"redis.call('APPEND', KEYS[1], 'x')", b"1", BALLAST)
EXPANSION_PROBABILITY: Final = 0.15
OTHERS_PROBABILITY: Final = 0.3
"""The probability that a command of a pipeline is preceded by others that are not in the history."""


def publishing_script(name: bytes) -> Words:
    """A script that stores and publishes a message with this unique name."""
    return b"EVAL", _SET.removeprefix(b"return ") + _PUBLISH, b"1", b"last message", _message(name)


def _message(name: bytes) -> bytes:
    return b"%b%b;" % (MESSAGE_START, name)


class ScriptClient(RedisClient):
    """A Redis client that sends scripts. If the plan has a memory limit, the key BALLAST alone exceeds that limit."""

    def _pipeline(self, length: int) -> None:
        if self._plan.has_memory_limit and self._draw() < EXPANSION_PROBABILITY:
            self._expand()
        else:
            super()._pipeline(length)

    def _as_sent(self, words: Words) -> list[Words]:
        others = self._others() if self._draw() < OTHERS_PROBABILITY else []
        if self._draw() < 0.5:
            return [*others, words]
        match words:
            case (b"GET", key):
                return [*others, (pick(self._draw, (b"EVAL", b"EVAL_RO")), READ_SCRIPT, b"1", key)]
            case (b"INCR", key):
                return [*others, (b"EVAL", ADD_SCRIPT, b"1", key, b"1")]
            case _:
                return [*others, (b"EVAL", _SET, b"1", *words[1:])]

    def _others(self) -> list[Words]:
        """Commands that change no key of the history."""
        self._requests += 1
        kind = self._draw()
        audit = (b"EVAL", AUDIT_SCRIPT, b"%d" % len(_AUDITED), *_AUDITED)
        if kind < 0.25:
            return [audit]
        if kind < 0.5:
            return [(b"SET", _BRIEF, self._value(), b"PX", pick(self._draw, (b"1", b"4", b"15"))), audit]
        if kind < 0.85:
            return [publishing_script(self._value())]
        stopped = _FIRST_WRITE + _PUBLISH + pick(self._draw, STOPPED_SCRIPTS)
        return [(b"EVAL", stopped, b"2", b"never", STOPPED_KEY, _message(self._value()))]

    def _expand(self) -> None:
        """Send an INCR in a transaction that exceeds the memory limit for a moment, and may then try to add more."""
        more = pick(self._draw, ([], [], [_EXPAND], [_ADD_TO_BALLAST]))
        count = (b"INCR", COUNTER)
        operation = self._record_invocation(0, count)

        def on_replies(received: list[bytes]) -> None:
            reply = replies.parse(received[-1])
            if isinstance(reply, list):
                if more and not isinstance(reply[2], replies.ErrorReply):
                    raise Violation("nothing is added beyond the memory limit", f"{more[0]} was told {reply[2]!r}")
                assert isinstance(reply[0], int), "INCR returns a number"
                received[-1] = replies.integer(reply[0])
            self._record_reply(operation, count, received[-1])
            self._think()

        self._send([(b"MULTI",), count, _EXPAND, *more, (b"DEL", BALLAST), (b"EXEC",)], on_replies)
