"""The replies to blocking commands that their clients may not have yet, as replicated state (see `store/commands/serving.py`).

What such a command has taken may have to be put back, and that must not undo later writes. So commands that delete,
replace, rename or expire a key, or remove members of it, do the same to its unconfirmed items, as if they were still
there. They do not count them in their replies.
"""

from collections import Counter, OrderedDict
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from tfraft.record import record
from tfraft.store.state.waiters import Place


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
    """The deadline of the key, which is gone if these were its last members."""
    order: int = 0
    """Higher for items that were taken later from the same key."""
    behind: tuple[int, ...] = ()
    """The CRC-32 of items that were taken earlier, and are back in the list."""


class Delivery(NamedTuple):
    """An unconfirmed reply. Snapshots contain these fields in this order; `Waiter` describes the first ones."""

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
    """Whether the items must not be put back unless the server asks for it, as the client may have them."""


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
        """For each key, the tickets by the members that were taken for them. Nothing in it is empty."""

    def copy(self) -> "Deliveries":
        """A copy that can be changed independently."""
        copy = Deliveries()
        copy.by_ticket = self.by_ticket.copy()
        for place, holders in self.holders.items():
            copy.holders[place] = {member: tickets.copy() for member, tickets in holders.items()}
        return copy

    def put(self, ticket: bytes, delivery: Delivery) -> None:
        """Append a delivery, or replace it at its position."""
        if ticket in self.by_ticket:
            self._unlist(ticket)
        self.by_ticket[ticket] = delivery
        if delivery.items is not None:
            for member in delivery.items.members:
                holders = self.holders.setdefault((delivery.database, delivery.items.key), {})
                holders.setdefault(member, set()).add(ticket)

    def pop(self, ticket: bytes) -> Delivery | None:
        """Remove and return a delivery, if there is one."""
        if ticket not in self.by_ticket:
            return None
        self._unlist(ticket)
        return self.by_ticket.pop(ticket)

    def _unlist(self, ticket: bytes) -> None:
        delivery = self.by_ticket[ticket]
        if delivery.items is None or not delivery.items.members:
            return
        place = delivery.database, delivery.items.key
        holders = self.holders[place]
        for member in dict.fromkeys(delivery.items.members):
            holders[member].remove(ticket)
            if not holders[member]:
                del holders[member]
        if not holders:
            del self.holders[place]

    def items_at(self, place: Place, members: Iterable[bytes] | None = None) -> list[tuple[bytes, Items]]:
        """The tickets and items of a key, in the order in which they were taken.

        If `members` is given, returns only the items that contain one of them."""
        holders = self.holders.get(place, {})
        if members is None:
            members = holders
        tickets = {ticket for member in members for ticket in holders.get(member, ())}
        found = [(ticket, items) for ticket in tickets if (items := self.by_ticket[ticket].items) is not None]
        return sorted(found, key=_order_of_taking)

    def set_items(self, ticket: bytes, items: Items | None) -> None:
        """Replace the items of a delivery."""
        self.put(ticket, self.by_ticket[ticket]._replace(items=items))

    def forget_key(self, place: Place) -> None:
        """Put nothing back into this key, as it was deleted or replaced."""
        if place in self.holders:
            for ticket, _ in self.items_at(place):
                self.set_items(ticket, None)

    def forget_members(self, place: Place, members: Iterable[bytes] | Mapping[bytes, int]) -> None:
        """Do not put back these members, each as often as it is given, as they were removed or added again."""
        if place not in self.holders:
            return
        left = Counter(members)
        for ticket, items in self.items_at(place, left):
            kept = []
            for member in items.members:
                left[member] -= 1
                if left[member] < 0:
                    kept.append(member)
            self.set_items(ticket, items._replace(members=kept))

    def forget_database(self, number: int) -> None:
        """Put nothing back into this database, as it was flushed."""
        for place in [place for place in self.holders if place[0] == number]:
            self.forget_key(place)

    def set_expiry(self, place: Place, expires_ms: int | None) -> None:
        """Note the new deadline of a key."""
        for ticket, items in self.items_at(place):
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
