"""Keyspace notifications: each server publishes the changes of keys to its own subscribers.

The events come from the store's change feed, which reports each change when its log entry is applied.

A client may reach another server with each connection, or after a failure. So CONFIG SET stores the classes of events
in the replicated state, where they override the setting of each server.

Reads of missing keys are not in the log. The server that counts such a miss (see `lookups.py`) publishes it to all
servers, like PUBLISH.
"""

import re
from collections.abc import Iterator
from typing import Final

from tfraft.resp.gateway.gateway import NodeGateway
from tfraft.resp.pubsub import Subscribers, SubscriptionKind
from tfraft.store import codec
from tfraft.store.state.changes import ChangeRecords

NOTIFIED_EVENTS: Final = "notify-keyspace-events"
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
    ordered = "".join(letter for letter in _ALL + "nKEm" if letter in text)
    return ordered.replace(_ALL, "A")


class KeyspaceNotifier:
    """Publishes the events of a server to `subscribers`. `setting` applies until CONFIG SET stores other classes."""

    def __init__(self, gateway: NodeGateway, subscribers: Subscribers, setting: str) -> None:
        self._gateway = gateway
        self._store = gateway.store
        self._subscribers = subscribers
        self._setting = setting
        self.has_misses = False
        """Whether reads of missing keys are published."""
        self.classes = ""
        """The current value of notify-keyspace-events."""
        self._events: frozenset[bytes] = frozenset()
        self._store.feed.on_configured = self._configure
        self._configure()

    def _configure(self) -> None:
        feed = self._store.feed
        stored = self._store.settings.get(NOTIFIED_EVENTS.encode())
        setting = self._setting if stored is None else stored.decode(errors="replace")
        self.classes = normal_classes(setting) or ""
        has_channel = "K" in self.classes or "E" in self.classes
        letters = self.classes.replace("A", _ALL) if has_channel else ""
        if self._events:
            feed.listeners.remove(self._publish)
        self._events = frozenset(event for letter in letters for event in _EVENTS.get(letter, b"").split())
        if self._events:
            feed.listeners.append(self._publish)
        feed.notes_new_keys = b"new" in self._events
        self.has_misses = "m" in letters

    def publish_misses(self, database: int, keys: list[bytes]) -> None:
        """Publish that these keys were read and did not exist."""
        kind = SubscriptionKind.CHANNEL
        if not self.has_misses:
            return
        for key in keys:
            for channel, message in self._messages(database, key, b"keymiss"):
                self._subscribers.publish(kind, channel, message)
                self._gateway.query_peers(codec.encode([b"PUBLISH", kind.value, channel, message]), lambda _: None)

    def _messages(self, database: int, key: bytes, event: bytes) -> Iterator[tuple[bytes, bytes]]:
        if "K" in self.classes:
            yield b"__keyspace@%d__:%b" % (database, key), event
        if "E" in self.classes:
            yield b"__keyevent@%d__:%b" % (database, event), key

    def _publish(self, records: ChangeRecords) -> None:
        subscribers = self._subscribers
        kind = SubscriptionKind.CHANNEL
        has_subscribers = subscribers.names(kind) or subscribers.names(SubscriptionKind.PATTERN)
        if self._store.feed.is_replaying or not has_subscribers:
            return
        for _, _, database, key, _, event in records:
            if event in self._events:
                for channel, message in self._messages(database, key, event):
                    subscribers.publish(kind, channel, message)
