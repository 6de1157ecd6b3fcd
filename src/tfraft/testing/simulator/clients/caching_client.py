"""A Redis client with CLIENT TRACKING. It checks that no cached value outlives its own write (`resp/tracking.py`)."""

from functools import cached_property

from tfraft.resp.protocol.resp2 import end_of_reply
from tfraft.store import replies
from tfraft.testing.judge.history import Words
from tfraft.testing.simulator.clients.redis_clients import RedisClient
from tfraft.testing.simulator.violation import Violation


class CachingClient(RedisClient):
    """Notes which keys a cache would hold, but sends all its reads to the server."""

    greeting = ((b"HELLO", b"3"), (b"CLIENT", b"TRACKING", b"ON"))

    @cached_property
    def _cached(self) -> dict[bytes, int]:
        """For each key that was read and is not invalidated, the number of the pipeline that has first read it."""
        return {}

    def _connect(self) -> None:
        self._cached.clear()
        super()._connect()

    def _record_invocation(self, position: int, words: Words) -> int:
        if words[0] == b"GET":
            self._cached.setdefault(words[1], self._requests)
        return super()._record_invocation(position, words)

    def _on_event(self, connection: int, data: bytes) -> None:
        """Process the invalidations first: a client reads all that has arrived before it uses its cache."""
        other_replies = b""
        rest = data
        while rest:
            end = end_of_reply(b"*" + rest[1:] if rest.startswith(b">") else rest, 0)  # A push is like an array.
            reply = rest[:end]
            rest = rest[end:]
            if not reply.startswith(b">"):
                other_replies += reply
            elif connection == self._connection:
                self._invalidate(reply)
        if other_replies or not data:
            super()._on_event(connection, other_replies)

    def _invalidate(self, message: bytes) -> None:
        for key in list(self._cached):
            if replies.bulk(key) in message or message.endswith(replies.NIL):
                del self._cached[key]

    def _record_reply(self, operation: int, words: Words, received: bytes) -> replies.Reply:
        was_cached_before = self._cached.get(words[1], self._requests) < self._requests
        if received.startswith(b"-"):
            self._cached.pop(words[1], None)
        elif was_cached_before and words[0] in (b"SET", b"INCR"):
            raise Violation("a cache sees its own write", f"{self._name} still has the old value after {words}")
        return super()._record_reply(operation, words, received)
