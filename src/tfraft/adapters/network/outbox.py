"""The bounded queue of messages to one peer. No I/O here."""

from collections import deque
from collections.abc import Iterator
from typing import Final

from tfraft.adapters.network.wire import messages as wire
from tfraft.core.configuration import ServerId
from tfraft.core.messages import AppendEntries, InstallSnapshot, Message
from tfraft.node.reporting.status import Sample

MAX_WAITING_MESSAGES: Final = 4_096
MAX_WAITING_BYTES: Final = 64 * 1024 * 1024
"""Limits for each of the two queues of a peer; further messages are dropped. This is enough for all the batches of
usual size that a leader sends without waiting for a reply, and limits the memory used for a slow or dead follower."""


class Outbox:
    """Encoded messages that wait to be sent to one peer.

    Replication messages (AppendEntries, InstallSnapshot) keep their order: a heartbeat that overtakes earlier entries
    looks like a gap. All other messages are small and are sent first: a vote must not wait behind 64 MiB of obsolete
    entries, nor be dropped because of them. Dropped messages are counted."""

    def __init__(self) -> None:
        self._dropped = {"full": 0, "unreachable": 0}
        self._urgent = _Queue()
        self._replication = _Queue()

    def put(self, message: Message) -> None:
        """Add `message`, or drop it if the queue is full."""
        queue = self._replication if isinstance(message, AppendEntries | InstallSnapshot) else self._urgent
        if not queue.put(message):
            self._dropped["full"] += 1

    def count_unreachable(self) -> None:
        """Count a message that was not queued because the peer is unreachable."""
        self._dropped["unreachable"] += 1

    def take(self, size: int) -> list[bytes]:
        """Remove and return messages in order, until they have at least `size` bytes or the queue is empty."""
        taken = self._urgent.take(size)
        return taken + self._replication.take(size - sum(map(len, taken)))

    def clear(self) -> None:
        """Drop all messages because the connection was lost."""
        self._dropped["unreachable"] += len(self._urgent) + len(self._replication)
        self._urgent = _Queue()
        self._replication = _Queue()

    def samples(self, peer: ServerId) -> Iterator[Sample]:
        """The number of dropped messages, by reason."""
        for reason, count in self._dropped.items():
            yield "messages_dropped_total", {"peer": peer, "reason": reason}, count


class _Queue:
    """A queue limited in messages and bytes."""

    def __init__(self) -> None:
        self._waiting: deque[bytes] = deque()
        self._bytes = 0

    def __len__(self) -> int:
        return len(self._waiting)

    def put(self, message: Message) -> bool:
        """Add the message; False if there is no room."""
        if len(self._waiting) >= MAX_WAITING_MESSAGES or self._bytes >= MAX_WAITING_BYTES:
            return False  # Checked before encoding, so that a peer that cannot keep up does not cost CPU time.
        data = encode_once(message)
        if self._bytes + len(data) > MAX_WAITING_BYTES:
            return False
        self._waiting.append(data)
        self._bytes += len(data)
        return True

    def take(self, size: int) -> list[bytes]:
        taken: list[bytes] = []
        while self._waiting and size > 0:
            data = self._waiting.popleft()
            taken.append(data)
            size -= len(data)
            self._bytes -= len(data)
        return taken


class _Encoder:
    """`wire.encode` with a cache for the last message: followers with the same progress get the same message."""

    def __init__(self) -> None:
        self._message: Message | None = None
        self._data = b""

    def __call__(self, message: Message) -> bytes:
        if message is not self._message:
            self._data = wire.encode(message)
            self._message = message
        return self._data


encode_once = _Encoder()
