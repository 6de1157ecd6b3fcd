"""A Redis client with CLIENT TRACKING. It checks that no cached value outlives its own write (`resp/tracking.py`).

With tracking, the server sends an *invalidation* when a key changes that the client has read. That is a push message of
RESP3: it begins with ">", comes between the replies, and names the keys, or has a null for all keys.

The rule: when a client has the reply to its own write, it must also have the invalidation of that key. Otherwise, its
next read would come from the cache, and miss the write. The server sends the invalidation after the reply, but in the
same write to the socket, so `_on_event` handles the invalidations in the data before the replies.

`RedisClient` chooses and sends the commands. This class overrides its hooks to follow the keys: `_record_invocation` is
called for each command before it is sent, `_on_event` with the bytes that arrive, and `_record_reply` for each command
once its whole pipeline is answered. `_requests` is the number of the present pipeline. Writes of other clients are not
checked, nor is a write whose key was first read in the same pipeline.
"""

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
        """Begin with an empty cache, because tracking ends with the connection."""
        self._cached.clear()
        super()._connect()

    def _record_invocation(self, position: int, words: Words) -> int:
        """A key counts as cached when its GET is sent.

        At the reply, it would be too late: an invalidation that follows in the same data has already been handled."""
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
        # For the base class, empty data mean a closed connection, so pass them on only if they have arrived empty.
        if other_replies or not data:
            super()._on_event(connection, other_replies)

    def _invalidate(self, message: bytes) -> None:
        """Forget the keys that an invalidation names, or all keys if it has a null in their place."""
        for key in list(self._cached):
            if replies.bulk(key) in message or message.endswith(replies.NIL):
                del self._cached[key]

    def _record_reply(self, operation: int, words: Words, received: bytes) -> replies.Reply:
        """Raise Violation if a write has succeeded, and its key is still cached from an earlier pipeline.

        A read in the same pipeline does not count: it may follow the write, and rightly cache the new value."""
        was_cached_before = self._cached.get(words[1], self._requests) < self._requests
        if received.startswith(b"-"):
            # A failed read caches nothing, and a write that ends with an error need not have caused an invalidation.
            self._cached.pop(words[1], None)
        elif was_cached_before and words[0] in (b"SET", b"INCR"):
            raise Violation("a cache sees its own write", f"{self._name} still has the old value after {words}")
        return super()._record_reply(operation, words, received)
