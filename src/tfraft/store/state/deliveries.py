"""Deliveries: the replies to blocking commands whose receipt is not confirmed yet (see `store/commands/serving.py`).

Deliveries are part of the replicated state. The items that such a command has taken may have to be put back, which must
not undo later writes. So commands that delete, replace, rename or expire a key, or remove members of it, do the same to
its unconfirmed items, as if the items were still in the key. The replies of these commands do not count the unconfirmed
items.
"""

from collections import Counter, OrderedDict
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from tfraft.store.state.waiters import Place
from tfraft.support.record import record


class Items(NamedTuple):
    """What a command has taken from a list or a sorted set. Snapshots contain these fields in this order."""

    key: bytes
    members: list[bytes]
    """In the order in which they were taken."""
    from_start: bool = True
    scores: dict[bytes, float] | None = None
    """None for a list."""
    moved_to: tuple[bytes, bool] | None = None
    """The list to which BLMOVE has added the item, and whether at its start."""
    expires_ms: int | None = None
    """The deadline of the key. It is kept here, because taking the last members deletes the key."""
    order: int = 0
    """Higher for items that were taken later from the same key."""
    behind: tuple[int, ...] = ()
    """The CRC-32 of items that were taken earlier, and are back in the list."""


class Delivery(NamedTuple):
    """An unconfirmed reply. Snapshots contain these fields in this order; `Waiter` describes the first four."""

    database: int
    words: list[bytes]
    attempt: bytes
    at_most_once: bool
    reply: bytes
    items: Items | None
    deadline_ms: int
    is_overdue: bool = False
    """Whether the deadline has already been extended once. From cluster version 5 on, deadlines have no effect."""
    is_claimed: bool = False
    """Whether the items must not be put back unless the server asks for it, as the client may have received them."""


@record
class TakenItems:
    """What a command has taken for a waiting client that may not have it yet (see `compat/waiting.py`)."""

    deadline_ms: int
    """When it is put back."""
    database: int
    words: list[bytes]
    reply: bytes


class Deliveries:
    """The unconfirmed replies."""

    __slots__ = ("by_ticket", "holders")

    def __init__(self) -> None:
        self.by_ticket: OrderedDict[bytes, Delivery] = OrderedDict()
        """The earliest deadline comes first."""
        self.holders: dict[Place, dict[bytes, set[bytes]]] = {}
        """For each key, the tickets by the members that were taken for them. It contains no empty dicts or sets."""

    def copy(self) -> Deliveries:
        """A copy that can be changed independently."""
        copy = Deliveries()
        copy.by_ticket = self.by_ticket.copy()
        for database_key, holders in self.holders.items():
            copy.holders[database_key] = {member: tickets.copy() for member, tickets in holders.items()}
        return copy

    def put(self, ticket: bytes, delivery: Delivery) -> None:
        """Append a delivery, or replace it at its position."""
        if ticket in self.by_ticket:
            self._remove_from_holders(ticket)
        self.by_ticket[ticket] = delivery
        if delivery.items is not None:
            for member in delivery.items.members:
                holders = self.holders.setdefault((delivery.database, delivery.items.key), {})
                holders.setdefault(member, set()).add(ticket)

    def pop(self, ticket: bytes) -> Delivery | None:
        """Remove and return a delivery, if there is one."""
        if ticket not in self.by_ticket:
            return None
        self._remove_from_holders(ticket)
        return self.by_ticket.pop(ticket)

    def _remove_from_holders(self, ticket: bytes) -> None:
        delivery = self.by_ticket[ticket]
        if delivery.items is None or not delivery.items.members:
            return
        database_key = delivery.database, delivery.items.key
        holders = self.holders[database_key]
        for member in dict.fromkeys(delivery.items.members):
            holders[member].remove(ticket)
            if not holders[member]:
                del holders[member]
        if not holders:
            del self.holders[database_key]

    def items_at(self, database_key: Place, members: Iterable[bytes] | None = None) -> list[tuple[bytes, Items]]:
        """The tickets and items of a key, in the order in which they were taken.

        If `members` is given, returns only the items that contain one of them."""
        holders = self.holders.get(database_key, {})
        if members is None:
            members = holders
        tickets = {ticket for member in members for ticket in holders.get(member, ())}
        found = [(ticket, items) for ticket in tickets if (items := self.by_ticket[ticket].items) is not None]
        return sorted(found, key=_order_of_taking)

    def set_items(self, ticket: bytes, items: Items | None) -> None:
        """Replace the items of a delivery."""
        self.put(ticket, self.by_ticket[ticket]._replace(items=items))

    def forget_key(self, database_key: Place) -> None:
        """Put nothing back into this key, as it was deleted or replaced."""
        if database_key in self.holders:
            for ticket, _ in self.items_at(database_key):
                self.set_items(ticket, None)

    def forget_members(self, database_key: Place, members: Iterable[bytes] | Mapping[bytes, int]) -> None:
        """Do not put back these members, because they were removed or added again. A member that is given n times is
        forgotten up to n times."""
        if database_key not in self.holders:
            return
        remaining_counts = Counter(members)
        for ticket, items in self.items_at(database_key, remaining_counts):
            kept = []
            for member in items.members:
                remaining_counts[member] -= 1
                if remaining_counts[member] < 0:
                    kept.append(member)
            self.set_items(ticket, items._replace(members=kept))

    def forget_database(self, number: int) -> None:
        """Put nothing back into this database, as it was flushed."""
        for database_key in [database_key for database_key in self.holders if database_key[0] == number]:
            self.forget_key(database_key)

    def set_expiry(self, database_key: Place, expires_ms: int | None) -> None:
        """Note the new deadline of a key."""
        for ticket, items in self.items_at(database_key):
            self.by_ticket[ticket] = self.by_ticket[ticket]._replace(items=items._replace(expires_ms=expires_ms))

    def move(self, old: Place, new: Place) -> None:
        """Update the items of a key that was renamed, or moved to another database."""
        new_database, new_key = new
        for ticket, items in self.items_at(old):
            moved = items._replace(key=new_key)
            self.put(ticket, self.by_ticket[ticket]._replace(database=new_database, items=moved))

    def swap(self, number: int, other_number: int) -> None:
        """Update the deliveries of two databases whose contents were exchanged."""
        new_numbers = {number: other_number, other_number: number}
        for ticket, delivery in list(self.by_ticket.items()):
            if delivery.database in new_numbers:
                self.put(ticket, delivery._replace(database=new_numbers[delivery.database]))


def _order_of_taking(entry: tuple[bytes, Items]) -> tuple[int, bytes]:
    ticket, items = entry
    return items.order, ticket
