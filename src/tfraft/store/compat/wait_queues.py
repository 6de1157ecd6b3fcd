"""The queues of clients that wait for members of a key, before cluster version 3 (see `store/commands/serving.py`).

Old logs depend on this file: replaying their TF.WAIT commands uses these queues. Keep their behaviour, which servers of
older releases in the same cluster also have.

A command that may wait is sent as `TF.WAIT command ticket`. The ticket identifies the waiting command. If the command
finds nothing, its ticket is appended to a queue for each of its keys. All servers apply the same log, so they all have
the same queues. When a key gets members, each server wakes the tickets that are first in the key's queue, and the
server of such a client sends the command again. So clients are served in the order in which they began to wait, even at
different servers, and a member stays in the database until a server takes it for a connected client. Waiting takes no
log entries.

The queues are only a hint. No reply depends on them, and snapshots do not contain them: if they are incomplete, clients
are served in another order, or a command is sent in vain.
"""

from collections.abc import Iterable
from itertools import islice
from typing import Protocol

from tfraft.store.state.waiters import SERVER_BYTES, WaitListener
from tfraft.store.types.chunked_value import ChunkedValue


class QueueKeyspace(Protocol):
    """What the queues need from a database."""

    def get(self, key: bytes) -> object:
        """The value of `key`, or None."""

    def wake_waiting(self, key: bytes, *, is_new: bool = True) -> None:
        """Wake the clients that wait for members of `key`, if it has any."""


AwaitedKey = tuple[QueueKeyspace, bytes, bytes]
"""A key of a database, and what is awaited there (see `ChunkedValue.awaited`): usually the name of a type."""


class WaitQueues:
    """The tickets of waiting commands, in the order of the log. `listener` is notified of the tickets that are
    woken."""

    __slots__ = ("_keys", "_listener", "_woken", "queues")

    def __init__(self, listener: WaitListener) -> None:
        self._listener = listener
        self.queues: dict[AwaitedKey, dict[bytes, None]] = {}
        """The tickets to wake for each key, the first in the queue first. There are no empty queues."""
        self._woken: dict[AwaitedKey, dict[bytes, None]] = {}
        """The tickets that were woken for each key, until their commands are executed. They are not woken for each
        further member: with a thousand members and as many clients, this would take half a second."""
        self._keys: dict[bytes, list[AwaitedKey]] = {}

    def __contains__(self, ticket: bytes) -> bool:
        return ticket in self._keys

    def add(self, ticket: bytes, keys: list[AwaitedKey]) -> None:
        """Append a ticket to the queues of these keys, which must differ. A ticket that is already waiting keeps its
        position."""
        present = self._keys.setdefault(ticket, keys)
        for key in present:
            if present is keys:
                self.queues.setdefault(key, {})[ticket] = None
            else:
                self._wake_again(key)  # The ticket was woken, but others have taken the members.

    def remove(self, tickets: Iterable[bytes]) -> None:
        """Remove tickets from all queues, and wake the next ones if there are members for them."""
        for database, name, _ in self._forget(tickets):
            database.wake_waiting(name, is_new=False)

    def wake(self, key: AwaitedKey, count: int | None) -> None:
        """Wake the first tickets that wait for `key`, which must have a queue, until `count` tickets are woken.

        With None, wakes all of them. They then leave their queues, until their servers send the commands again."""
        queue = self.queues[key]
        if count is None:
            tickets = list(queue)
            self._forget(tickets)
        else:
            already_woken = len(self._woken.get(key, ()))
            tickets = list(islice(queue, max(count - already_woken, 0)))
            if not tickets:
                return
            self._woken.setdefault(key, {}).update(dict.fromkeys(tickets))
            _delete(self.queues, key, tickets)
        self._listener.on_woken(tickets)

    def _wake_again(self, key: AwaitedKey) -> None:
        """Put woken tickets back to the beginning of their queue."""
        woken = self._woken.pop(key, None)
        if woken is not None:
            self.queues[key] = woken | self.queues.get(key, {})

    def end(self, key: AwaitedKey) -> None:
        """Wake all tickets that wait for `key`, if any, as it does not exist any more."""
        if key in self.queues:
            self.wake(key, None)

    def _forget(self, tickets: Iterable[bytes]) -> Iterable[AwaitedKey]:
        """Remove tickets from all queues, and return the keys for which others still wait."""
        awaited: dict[AwaitedKey, None] = {}
        for ticket in tickets:
            for key in self._keys.pop(ticket, ()):
                _delete(self.queues, key, [ticket])
                _delete(self._woken, key, [ticket])
                awaited[key] = None
        return [key for key in awaited if key in self.queues]

    def skip(self, tickets: Iterable[bytes]) -> None:
        """Note that these tickets were woken some time ago. They will be woken again for new members.

        If a ticket still waits although its key has members, its server seems to be down: all tickets of that server
        are removed, and the next ones are woken."""
        down = set()
        for ticket in tickets:
            keys = self._keys.get(ticket, ())
            if any(map(_has_members, keys)):
                down.add(ticket[:SERVER_BYTES])
            for key in keys:
                self._wake_again(key)
        if down:
            self.remove([ticket for ticket in self._keys if ticket[:SERVER_BYTES] in down])

    def reset(self) -> None:
        """Forget all tickets, because the databases were replaced. Every waiting client must try again."""
        self.queues.clear()
        self._woken.clear()
        self._keys.clear()
        self._listener.on_woken(None)


def _has_members(key: AwaitedKey) -> bool:
    database, name, wanted = key
    value = database.get(name)
    return isinstance(value, ChunkedValue) and wanted in value.awaited() and bool(value.count_awaited(wanted))


def _delete(queues: dict[AwaitedKey, dict[bytes, None]], key: AwaitedKey, tickets: Iterable[bytes]) -> None:
    """Remove tickets from the queue of `key`, if they are there, and the queue if it is empty."""
    queue = queues.get(key)
    if queue is not None:
        for ticket in tickets:
            queue.pop(ticket, None)
        if not queue:
            del queues[key]
