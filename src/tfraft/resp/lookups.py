"""Counts the keys that the clients of this server have read, and those that did not exist: INFO's hits and misses.

The leader answers most reads, but they are counted at the server to which the client is connected. Most replies show
whether the key exists. If a reply does not, as with nil from HGET, the key is looked up in this server's store, which
may be a heartbeat behind.
"""

import re
from collections.abc import Mapping
from typing import Final

from tfraft.store import replies
from tfraft.store.command import Command
from tfraft.store.store import Store

LIKE_GET: Final = frozenset(("GET", "GETDEL", "GETEX", "GETSET"))
"""These read one key, and return nil only if it is missing. Their hits are derived from their calls and misses, which
costs nothing per command."""
_proves_key_exists: Final = re.compile(rb"[$:~%][1-9]|,|\+(?!none)|\*[1-9]\d*\r\n\$(?!1\r\n0\r\n\*0)").match
"""Matches replies that prove that a key exists. Empty replies, arrays of nils and the end of a scan do not."""


def keys_looked_up(command: Command, args: list[bytes]) -> list[bytes]:
    """The keys in a call that count as hits or misses. A script's keys are counted when the script reads them."""
    if command.keys is None:
        return []
    if command.writes and command.name not in LIKE_GET:
        return []
    if command.keys.are_counted:
        return [key for key, _ in command.keys_with_access(args)]
    return command.keys_in(args)


def keys_missed(store: Store, database: int, command: Command, keys: list[bytes], reply: bytes) -> list[bytes]:
    """Those of the `keys` of a call that did not exist, given its reply."""
    if command.name in LIKE_GET:
        return keys if reply == replies.NIL else []
    if len(keys) == 1 and _proves_key_exists(reply):
        return []
    return store.missing_keys(database, keys)


class Lookups:
    """The hits and misses since the statistics were reset. `calls` are the numbers of commands by name."""

    __slots__ = ("_calls", "_other_lookups", "_reported_hits", "misses")

    def __init__(self, calls: Mapping[str, int]) -> None:
        self._calls = calls
        self._other_lookups = 0
        self._reported_hits = 0
        self.misses = 0

    @property
    def hits(self) -> int:
        """The number of hits. It never decreases, although a GET counts as a hit until its reply arrives."""
        lookups = self._other_lookups + sum(self._calls.get(name, 0) for name in LIKE_GET)
        self._reported_hits = max(self._reported_hits, lookups - self.misses)
        return self._reported_hits

    def add(self, name: str, count: int, missing: int) -> None:
        """Note that the command `name` has read `count` keys."""
        if name not in LIKE_GET:
            self._other_lookups += count
        self.misses += missing
