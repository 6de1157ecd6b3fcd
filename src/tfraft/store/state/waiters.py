"""The clients that wait for members of keys, as replicated state (see `store/commands/serving.py`).

A waiting client is identified by a ticket, which its server chooses. The ticket is in one queue for each of its keys,
in the order of the log.
"""

from collections import OrderedDict
from collections.abc import Callable, Iterator, Sequence
from typing import Final, NamedTuple

SERVER_BYTES: Final = 8
"""Each ticket starts with this number of bytes, which identify the server of the client."""

LATER: Final = b">"
"""The first byte of a reply that contains the command to repeat, such as XREAD with an ID in place of `$`."""

Place = tuple[int, bytes]
"""The number of a database, and a key in it."""
Queues = dict[bytes, OrderedDict[bytes, None]]
"""The tickets that wait for a key, by what they await."""


class WaitListener:
    """Notifies a server about its waiting clients. The callbacks run within a command, and must not use the store."""

    __slots__ = ("is_open", "on_added", "on_woken")

    def __init__(self) -> None:
        self.on_woken: Callable[[Sequence[bytes] | None], None] = lambda tickets: None
        """Gets the tickets that were served or dismissed, or None if any may have been."""
        self.on_added: Callable[[], None] = lambda: None
        """Called for each new waiter."""
        self.is_open: Callable[[bytes], bool] = lambda ticket: False
        """Whether this server has yet to confirm or return a ticket. Only the node calls this, never a command."""


class Waiter(NamedTuple):
    """A command that waits. Snapshots contain these fields in this order."""

    database: int
    words: list[bytes]
    attempt: bytes
    """Differs each time the server sends the command, so that the server can recognise an outdated reply."""
    at_most_once: bool
    keys: list[bytes]
    awaited: bytes
    """What the keys must have: the name of a type, or the result of `awaited_in` for a consumer group."""


class Waiters:
    """The waiting commands, and the keys at which some may have to be served."""

    __slots__ = ("_original", "by_ticket", "queues", "ready")

    def __init__(self) -> None:
        self.by_ticket: dict[bytes, Waiter] = {}
        """In the order in which they began to wait."""
        self.queues: dict[Place, Queues] = {}
        """There are no empty queues."""
        self.ready: OrderedDict[Place, None] = OrderedDict()
        """The awaited keys that the current command has changed. Empty between commands."""
        self._original: dict[Place, Queues] = {}
        """In a draft, the queues of the real state. They must be copied before they change."""

    def draft(self) -> Waiters:
        """A copy that is valid until this object changes. It copies only the queues that it changes."""
        draft = Waiters()
        draft.by_ticket = self.by_ticket.copy()
        draft.queues = self.queues.copy()
        draft._original = self.queues
        return draft

    def _writable_queues(self, database_key: Place) -> Queues:
        queues = self.queues.setdefault(database_key, {})
        if queues is self._original.get(database_key):
            queues = self.queues[database_key] = {awaited: queue.copy() for awaited, queue in queues.items()}
        return queues

    def add(self, ticket: bytes, waiter: Waiter) -> None:
        """Append a ticket that does not wait yet to the queues of its keys, which must differ."""
        self.by_ticket[ticket] = waiter
        for key in waiter.keys:
            queues = self._writable_queues((waiter.database, key))
            queue = queues.setdefault(waiter.awaited, OrderedDict())
            queue[ticket] = None

    def remove(self, ticket: bytes) -> bool:
        """Remove a ticket from all queues, and return whether it was waiting."""
        waiter = self.by_ticket.pop(ticket, None)
        if waiter is None:
            return False
        for key in waiter.keys:
            queues = self._writable_queues((waiter.database, key))
            del queues[waiter.awaited][ticket]
            if not queues[waiter.awaited]:
                del queues[waiter.awaited]
            if not queues:
                del self.queues[waiter.database, key]
        return True

    def tickets_at(self, database_key: Place, awaited: bytes) -> Iterator[bytes]:
        """The tickets in a queue, in order. The caller may remove each one before it takes the next."""
        queue = self._writable_queues(database_key)[awaited]
        while queue:
            first = next(iter(queue))
            yield first
            if first in queue:  # Copy the queue only if needed: most pushes serve just the first of many clients.
                yield from list(queue)[1:]
                return

    def signal(self, database_key: Place) -> None:
        """Note that a key has changed."""
        if database_key in self.queues:
            self.ready[database_key] = None

    def signal_all(self) -> None:
        """Note that any key may have changed."""
        # Sorted, as the order of the queues differs on a server that has restored a snapshot.
        self.ready.update(dict.fromkeys(sorted(self.queues)))
