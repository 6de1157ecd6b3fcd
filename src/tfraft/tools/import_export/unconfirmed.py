"""Finds the unconfirmed items in a backup, so that an export includes them.

A blocking command such as BLPOP has popped such an item, but its client has not confirmed the delivery yet. The cluster
puts the item back if no confirmation follows (see `store/state/deliveries.py`). Items taken by BLMOVE and XREADGROUP
need no special handling: they are still in the destination list, or pending.
"""

from collections.abc import Iterable, Iterator, Sequence

from msgspec.msgpack import Ext

from tfraft.store import registry
from tfraft.store.snapshots.snapshot import DELIVERY, TAKEN, Row, decode_delivery, decode_taken
from tfraft.store.state.deliveries import Items
from tfraft.store.state.waiters import Place
from tfraft.tools.import_export.parts import KeyDivider, KeyPart


def unconfirmed_in(rows: Iterable[Row]) -> dict[Place, list[Items]]:
    """The items by their key, in the order in which they were taken."""
    found: dict[Place, list[Items]] = {}
    for database, items in sorted(_taken(rows), key=lambda pair: pair[1].order):
        if items.members and items.moved_to is None:
            found.setdefault((database, items.key), []).append(items)
    return found


def _taken(rows: Iterable[Row]) -> Iterator[tuple[int, Items]]:
    for _, content, _ in rows:
        if isinstance(content, Ext) and content.code == DELIVERY:
            delivery = decode_delivery(content.data)
            if delivery.items is not None and not delivery.is_claimed:
                yield delivery.database, delivery.items
        elif isinstance(content, Ext) and content.code == TAKEN:  # Before cluster version 3.
            database, words, reply = decode_taken(content.data)
            taker = registry.ALL_COMMANDS[words[0].upper()]
            assert taker.taken is not None, "only pops are kept"
            yield database, taker.taken(words, reply)


def type_of(items: Items) -> bytes:
    """The type of the key from which the items were taken."""
    return b"list" if items.scores is None else b"zset"


def put_back(key: KeyDivider, taken: Sequence[Items], *, at_start: bool) -> Iterator[KeyPart]:
    """The parts with the items that belong before the members of the key, or after them."""
    matching = [items for items in taken if type_of(items) == key.type_name and items.from_start == at_start]
    if key.type_name == b"list":
        members = [member for items in matching for member in items.members]
        yield from key.items(members if at_start else reversed(members))
    else:
        scores = {}
        for items in matching:
            if items.scores:
                scores.update({member: items.scores[member] for member in items.members})
        yield from key.scores((b"%r" % score, member) for member, score in scores.items())
