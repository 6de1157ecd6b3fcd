"""The subscriptions of the clients of this server to channels and patterns.

MONITOR is a subscription, too: it sends the client each command that the clients of this server execute, one per line,
in the format of Redis.
"""

import re
from collections import Counter
from collections.abc import Collection, Sequence
from enum import Enum
from typing import Final, Protocol

from tfraft.resp.limits import MAX_PATTERNS, MAX_SUBSCRIBED_BYTES
from tfraft.resp.reply_queue import ReplyQueue
from tfraft.store import replies
from tfraft.store.glob import Glob, compile_glob
from tfraft.store.types.values import MAX_KEY_BYTES


class Subscriber(Protocol):
    """A client that gets messages."""

    replies: ReplyQueue
    in_resp2: bool


class SubscriptionKind(Enum):
    """What a client can subscribe to. The value is the prefix of the related commands and messages."""

    CHANNEL = b""
    PATTERN = b"p"
    SHARD_CHANNEL = b"s"
    """Redis Cluster keeps shard channels within a shard. Here there is only one shard, so they are just a separate set
    of channels."""
    MONITOR = b"m"
    """The commands of all clients of this server."""


class Subscribers:
    """The subscribed clients by kind and name, in the order in which they subscribed."""

    __slots__ = ("_clients", "_patterns", "has_monitors", "publishers")

    def __init__(self) -> None:
        self._clients: dict[SubscriptionKind, dict[bytes, dict[Subscriber, None]]] = {
            kind: {} for kind in SubscriptionKind
        }
        self._patterns: dict[bytes, Glob] = {}
        self.has_monitors = False
        """Whether there are any monitors. This is checked for every command."""
        self.publishers: Counter[Subscriber] = Counter()
        """The clients whose messages are on their way, each with their weight (see `commands/pubsub.py`)."""

    def add(self, kind: SubscriptionKind, name: bytes, client: Subscriber) -> None:
        """Subscribe the client to `name`."""
        clients = self._clients[kind]
        if name not in clients:
            clients[name] = {}
            if kind is SubscriptionKind.PATTERN:
                self._patterns[name] = compile_glob(name)
        clients[name][client] = None
        self.has_monitors = bool(self._clients[SubscriptionKind.MONITOR])

    def remove(self, kind: SubscriptionKind, name: bytes, client: Subscriber) -> None:
        """Unsubscribe the client from `name`, to which it must be subscribed."""
        clients = self._clients[kind]
        del clients[name][client]
        if not clients[name]:
            del clients[name]
            if kind is SubscriptionKind.PATTERN:
                del self._patterns[name]
        self.has_monitors = bool(self._clients[SubscriptionKind.MONITOR])

    def publish(self, kind: SubscriptionKind, channel: bytes, message: bytes) -> int:
        """Send a message to all subscribers of `channel`. Returns the number of deliveries: a client with two matching
        patterns gets the message twice."""
        count = self._send(kind, channel, (kind.value + b"message", channel, message))
        if kind is SubscriptionKind.CHANNEL:
            matching = [pattern for pattern, glob in self._patterns.items() if glob.matches(channel)]
            for pattern in matching:
                count += self._send(SubscriptionKind.PATTERN, pattern, (b"pmessage", pattern, channel, message))
        return count

    def count_receivers(self, kind: SubscriptionKind, channel: bytes) -> int:
        """What `publish` would return."""
        patterns = self._patterns.items() if kind is SubscriptionKind.CHANNEL else ()
        by_pattern = (self.count(SubscriptionKind.PATTERN, name) for name, glob in patterns if glob.matches(channel))
        return self.count(kind, channel) + sum(by_pattern)

    def names(self, kind: SubscriptionKind) -> Collection[bytes]:
        """All names that have subscribers."""
        return self._clients[kind]

    def count(self, kind: SubscriptionKind, name: bytes) -> int:
        """The number of subscribers of `name`."""
        return len(self.clients(kind, name))

    def clients(self, kind: SubscriptionKind, name: bytes) -> list[Subscriber]:
        """The current subscribers of `name`, as a copy: clients may be disconnected while it is used."""
        return list(self._clients[kind].get(name, ()))

    def _send(self, kind: SubscriptionKind, name: bytes, words: Sequence[bytes]) -> int:
        subscribers = self.clients(kind, name)
        if subscribers:
            members = [replies.bulk(word) for word in words]
            in_resp3 = push(members)
            in_resp2 = replies.array(members)
            for client in subscribers:
                client.replies.push(in_resp2 if client.in_resp2 else in_resp3)
        return len(subscribers)


def push(members: Sequence[bytes]) -> bytes:
    """A RESP3 push message; each member is an encoded reply."""
    return b">%d\r\n%b" % (len(members), b"".join(members))


_OVERHEAD_BYTES: Final = 100
"""The size that is counted for each subscription in addition to its name."""


class Subscriptions:
    """The subscriptions of `client`, which are also registered in the `subscribers` of the server."""

    __slots__ = ("_client", "_names", "_size_bytes", "_subscribers", "are_any")

    def __init__(self, subscribers: Subscribers, client: Subscriber) -> None:
        self.are_any = False
        """Whether there are any subscriptions. This is checked before each command."""
        self._subscribers = subscribers
        self._client = client
        self._names: dict[SubscriptionKind, dict[bytes, None]] = {kind: {} for kind in SubscriptionKind}
        self._size_bytes = 0

    def subscribe(self, kind: SubscriptionKind, name: bytes) -> bool:
        """Subscribe to `name`. Returns False if that would exceed a limit."""
        names = self._names[kind]
        if name in names:
            return True
        size_bytes = self._size_bytes + len(name) + _OVERHEAD_BYTES
        if len(name) > MAX_KEY_BYTES or size_bytes > MAX_SUBSCRIBED_BYTES:
            return False
        if kind is SubscriptionKind.PATTERN and len(names) >= MAX_PATTERNS:
            return False
        self._size_bytes = size_bytes
        names[name] = None
        self._subscribers.add(kind, name, self._client)
        self.are_any = True
        return True

    def unsubscribe(self, kind: SubscriptionKind, name: bytes) -> None:
        """Unsubscribe from `name`."""
        if name in self._names[kind]:
            del self._names[kind][name]
            self._size_bytes -= len(name) + _OVERHEAD_BYTES
            self._subscribers.remove(kind, name, self._client)
            self.are_any = any(self._names.values())

    def unsubscribe_all(self) -> None:
        """End all subscriptions."""
        if self.are_any:
            for kind in SubscriptionKind:
                for name in self.names(kind):
                    self.unsubscribe(kind, name)

    def names(self, kind: SubscriptionKind) -> list[bytes]:
        """The names of one kind, in the order in which they were subscribed."""
        return list(self._names[kind])

    def count(self, kind: SubscriptionKind) -> int:
        """The number of subscriptions of one kind."""
        return len(self._names[kind])


ALL_COMMANDS: Final = b""
"""The name under which monitors are subscribed."""

_UNPRINTABLE: Final = re.compile(rb'[^ -~]|["\\]')
_SHORT_ESCAPES: Final = {
    b"\n": b"\\n",
    b"\r": b"\\r",
    b"\t": b"\\t",
    b"\a": b"\\a",
    b"\b": b"\\b",
    b'"': b'\\"',
    b"\\": b"\\\\",
}


def monitor_line(time_us: int, database: int, address: str, args: list[bytes]) -> bytes:
    """What monitors get when the client at `address` executes `args`."""
    seconds, microseconds = divmod(time_us, 1_000_000)
    words = b" ".join(map(_quoted, args))
    return b"+%d.%06d [%d %b] %b\r\n" % (seconds, microseconds, database, address.encode(), words)


def _quoted(word: bytes) -> bytes:
    return b'"%b"' % _UNPRINTABLE.sub(_escape, word)


def _escape(found: re.Match[bytes]) -> bytes:
    character = found[0]
    return _SHORT_ESCAPES.get(character) or b"\\x%02x" % ord(character)
