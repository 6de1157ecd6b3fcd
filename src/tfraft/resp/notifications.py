"""Keyspace notifications: each server publishes the events of its change feed to its own subscribers.

A client may reach another server with each connection, or after a failure. So CONFIG SET stores the classes of events
in the replicated state, where they replace the setting of each server.
"""

import re
from typing import Final

from tfraft.resp.pubsub import Subscribers, SubscriptionKind
from tfraft.store.changes import ChangeRecords
from tfraft.store.store import Store

INVALID_CLASS: Final = "Invalid event class character. Use 'Ag$lshzxeKEtmdn'."
_ALL: Final = "g$lshzxetd"
"""The classes that `A` stands for. Nothing is evicted (e), and there are no modules (d)."""
_VALID: Final = re.compile(r"[Ag$lshzxeKEtmdn]*")

_EVENTS: Final = {
    "g": b"del expire persist rename_from rename_to move_from move_to copy_to restore",
    "$": b"set setrange incrby incrbyfloat append setbit pfadd",
    "l": b"lpush rpush lpop rpop linsert lset lrem ltrim sortstore",
    "s": b"sadd srem spop sinterstore sunionstore sdiffstore",
    "h": b"hset hdel hincrby hincrbyfloat hexpire hpersist hexpired",
    "z": b"""zadd zincr zrem zpopmin zpopmax zremrangebyscore zremrangebyrank zremrangebylex zinterstore zunionstore
        zdiffstore zrangestore geosearchstore georadiusstore""",
    "t": b"""xadd xdel xtrim xsetid xgroup-create xgroup-destroy xgroup-setid xgroup-createconsumer
        xgroup-delconsumer""",
    "x": b"expired",
    "n": b"new",
}
"""The events of each class."""


def normal_classes(text: str) -> str | None:
    """A value of notify-keyspace-events as CONFIG GET shows it; None if it is invalid."""
    if not _VALID.fullmatch(text):
        return None
    text = text.replace("A", _ALL)
    return "".join(letter for letter in _ALL + "nKEm" if letter in text).replace(_ALL, "A")


class KeyspaceNotifier:
    """Publishes the events of `store` to `subscribers`. `setting` applies until CONFIG SET has stored other classes."""

    def __init__(self, store: Store, subscribers: Subscribers, setting: str) -> None:
        self._store, self._subscribers, self._setting = store, subscribers, setting
        self.classes = ""
        """The current value of notify-keyspace-events."""
        self._events: frozenset[bytes] = frozenset()
        store.feed.on_configured = self._configure
        self._configure()

    def _configure(self) -> None:
        feed, stored = self._store.feed, self._store.notified_events
        self.classes = normal_classes(self._setting if stored is None else stored.decode(errors="replace")) or ""
        letters = self.classes.replace("A", _ALL) if "K" in self.classes or "E" in self.classes else ""
        if self._events:
            feed.listeners.remove(self._publish)
        self._events = frozenset(event for letter in letters for event in _EVENTS.get(letter, b"").split())
        if self._events:
            feed.listeners.append(self._publish)
        feed.notes_new_keys = b"new" in self._events

    def _publish(self, records: ChangeRecords) -> None:
        subscribers, kind = self._subscribers, SubscriptionKind.CHANNEL
        if self._store.feed.is_replaying or not (
            subscribers.names(kind) or subscribers.names(SubscriptionKind.PATTERN)
        ):
            return
        by_key, by_event = "K" in self.classes, "E" in self.classes
        for _, _, database, key, _, event in records:
            if event in self._events:
                if by_key:
                    subscribers.publish(kind, b"__keyspace@%d__:%b" % (database, key), event)
                if by_event:
                    subscribers.publish(kind, b"__keyevent@%d__:%b" % (database, event), key)
