"""Puts back what was taken from lists and sorted sets for clients that have not received it (see `deliveries`)."""

from itertools import islice, takewhile
from zlib import crc32

from tfraft.store.database import Database
from tfraft.store.deliveries import Items
from tfraft.store.types.list_value import ListValue
from tfraft.store.types.sorted_set_value import SortedSetValue


def put_back(database: Database, key: bytes, taken: list[Items]) -> None:
    """Put items back into the key from which they were taken, in their former order."""
    returned = [items for items in sorted(taken, key=lambda items: -items.order) if _put_back(database, items)]
    deliveries = database.shared.deliveries
    for ticket, later in deliveries.items_at((database.number, key)):
        before = [items for items in returned if items.order < later.order and items.from_start == later.from_start]
        if before and later.scores is None:
            behind = (*later.behind, *(crc32(member) for items in before for member in items.members))
            deliveries.set_items(ticket, later._replace(behind=behind))


def _put_back(database: Database, items: Items) -> bool:
    """Returns False, without any effect, if the key has expired or has another type, or if the item has moved on."""
    kind = ListValue if items.scores is None else SortedSetValue
    has_expired = items.expires_ms is not None and items.expires_ms <= database.time_ms
    if has_expired or not isinstance(database.get(items.key), kind | None):
        return False
    if items.moved_to is not None and not _take_out(database, *items.moved_to, items.members[0]):
        return False
    present = database.for_change(items.key)
    value = present if isinstance(present, kind) else kind()
    if isinstance(value, ListValue):
        _insert(value, items)
    else:
        assert items.scores is not None
        for member in items.members:
            value.put(member, items.scores[member])
    database.put_back(items.key, value, b"zadd" if items.scores else b"lpush" if items.from_start else b"rpush")
    if present is None and items.expires_ms is not None:
        database.set_deadline(items.key, items.expires_ms)
    return True


def _insert(value: ListValue, items: Items) -> None:
    """Insert items at their end of a list, behind those that were taken before them and are back already."""
    behind = set(items.behind)
    at_end = islice(value.items if items.from_start else reversed(value.items), len(items.behind))
    skipped = sum(1 for _ in takewhile(lambda member: crc32(member) in behind, at_end))
    for member in reversed(items.members):
        value.items.insert(skipped if items.from_start else len(value) - skipped, member)


def _take_out(database: Database, key: bytes, at_start: bool, member: bytes) -> bool:
    """Remove an item from the list to which BLMOVE has added it. Returns whether it was still there."""
    value = database.for_change(key)
    if not isinstance(value, ListValue) or not value.items.remove(member, 1, from_end=not at_start):
        return False
    if value:
        database.put_back(key, value, b"lrem")
    else:
        database.remove_emptied(key, b"lrem")
    return True
