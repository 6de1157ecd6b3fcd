"""Checks the messages that scripts PUBLISH: each at most once, and only if the effects of its script were executed.

A script that publishes also stores its message in a key, so that the message is in the log.
"""

import re
from typing import Final

from tfraft.testing.simulator.violation import Violation

MESSAGE_START: Final = b"message:"
_messages_in: Final = re.compile(MESSAGE_START + rb"[^;]*;").findall


class MessageLedger:
    """The messages in executed entries, and those that were published."""

    def __init__(self) -> None:
        self._executed: set[bytes] = set()
        self._published: set[bytes] = set()

    def record_executed(self, data: bytes) -> None:
        """Record that a server has executed an entry with effects of scripts."""
        self._executed.update(_messages_in(data))

    def publish(self, server: str, words: list[bytes]) -> None:
        """Raise Violation if `server` must not execute this PUBLISH."""
        message = words[-1]
        if message not in self._executed:
            raise Violation("only committed scripts publish", f"{server} publishes {message!r}")
        if message in self._published:
            raise Violation("a script publishes once", f"{server} publishes {message!r} again")
        self._published.add(message)

    def check_acknowledged(self, server: str, data: bytes) -> None:
        """Raise Violation if `server` acknowledges the execution of its entry, but has not published its messages."""
        if missing := [message for message in _messages_in(data) if message not in self._published]:
            raise Violation("an acknowledged script has published", f"{server} has not published {missing}")
