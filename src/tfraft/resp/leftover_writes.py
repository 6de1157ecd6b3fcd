"""The writes that a client has sent before it ended its input, and that still wait in its connection.

They may be behind a read, or at the end of a long pipeline. A conflicting write of another client is dispatched only
after them. From then on, `gateway/unsent_writes.py` keeps their order.
"""

from collections.abc import Iterable

from tfraft.resp.reply_queue import ReplyQueue
from tfraft.store.written_keys import WrittenKey, conflict, written_keys


class LeftoverWrites:
    """The leftover writes at one server. A client is identified by its reply queue."""

    def __init__(self) -> None:
        self.keys: dict[ReplyQueue, set[WrittenKey]] = {}
        """Their keys for each client, in the order in which the clients have ended their input."""
        self._waiting: dict[ReplyQueue, None] = {}
        """An ordered set of the clients that wait for them."""

    def add(self, client: ReplyQueue, commands: Iterable[list[bytes]]) -> None:
        """Note that the client has ended its input before these commands were dispatched."""
        keys = {key for args in commands for key in written_keys(args)}
        if keys:
            self.keys[client] = keys

    def remove(self, client: ReplyQueue) -> None:
        """Note that all commands of the client are dispatched or dropped, and let the others continue."""
        self._waiting.pop(client, None)
        if self.keys.pop(client, None):
            waiting = self._waiting
            self._waiting = {}
            for other in waiting:
                other.on_change()

    def hold_back(self, client: ReplyQueue, args: list[bytes]) -> bool:
        """Whether this command must wait. If so, the client's `on_change` is called when it should try again."""
        for other, keys in self.keys.items():
            if other is client:
                break
            if conflict(set(written_keys(args)), keys):
                self._waiting[client] = None
                return True
        return False
