"""Undoes blocking pops whose reply has not reached the client (see `state/deliveries.py`)."""

from bisect import bisect_right
from itertools import islice
from zlib import crc32

from tfraft.store.state.database import Database
from tfraft.store.state.deliveries import Items
from tfraft.store.types.list_value import ListValue
from tfraft.store.types.sorted_set_value import SortedSetValue


class _InsertionPoint:
    """The position in a list where items were last inserted. The search for the next position continues from there."""

    def __init__(self) -> None:
        self._last: Items | None = None
        self._behind: set[int] = set()
        self._skipped = 0

    def insert(self, value: ListValue, items: Items) -> None:
        """Insert items at their end of a list, behind any items that were taken earlier and are already back."""
        last = self._last
        self._last = items
        is_rotated = items.moved_to is not None and items.moved_to[0] == items.key
        is_same_point = last is not None and last.behind is items.behind and last.from_start == items.from_start
        if is_rotated or not is_same_point:
            self._behind = set(items.behind)
            self._skipped = 0
        from_that_end = value.items if items.from_start else reversed(value.items)
        for member in islice(from_that_end, self._skipped, len(items.behind)):
            if crc32(member) not in self._behind:
                break
            self._skipped += 1
        for member in reversed(items.members):
            index = self._skipped if items.from_start else len(value) - self._skipped
            value.items.insert(index, member)


def put_back(database: Database, key: bytes, taken: list[Items]) -> None:
    """Put items back into the key from which they were taken, in their former order."""
    insertion_point = _InsertionPoint()
    latest_first = sorted(taken, key=_age)
    returned = []
    for items in latest_first:
        was_put_back = _put_back(database, items, insertion_point)
        if was_put_back:
            returned.append(items)
    _note_returned(database, key, returned)


def _note_returned(database: Database, key: bytes, returned: list[Items]) -> None:
    """Add the `returned` items to `Items.behind` of those that were taken later and are still unconfirmed."""
    by_end = {end: [items for items in returned if items.from_start == end] for end in (True, False)}
    deliveries = database.shared.deliveries
    last_cause = None
    behind: tuple[int, ...] = ()
    for ticket, later in deliveries.items_at((database.number, key)):
        returned_at_end = by_end[later.from_start]
        first = bisect_right(returned_at_end, _age(later), key=_age)
        if first < len(returned_at_end) and later.scores is None:
            cause = later.from_start, first, later.behind
            if cause != last_cause:  # Thousands of deliveries in a row may be behind the same items.
                checksums = [crc32(member) for items in returned_at_end[first:] for member in items.members]
                behind = later.behind + tuple(checksums)
            last_cause = cause
            deliveries.set_items(ticket, later._replace(behind=behind))


def _age(items: Items) -> int:
    """A sort key that puts the most recently taken items first."""
    return -items.order


def _put_back(database: Database, items: Items, insertion_point: _InsertionPoint) -> bool:
    """Put the items back, and return whether that was possible.

    Nothing changes if the key has expired or has another type, or if BLMOVE's item has left its destination list."""
    kind = ListValue if items.scores is None else SortedSetValue
    has_expired = items.expires_ms is not None and items.expires_ms <= database.time_ms
    if has_expired or not isinstance(database.get(items.key), kind | None):
        return False
    if items.moved_to is not None and not _take_out(database, *items.moved_to, items.members[0]):
        return False
    present = database.for_change(items.key)
    value = present if isinstance(present, kind) else kind()
    if isinstance(value, ListValue):
        insertion_point.insert(value, items)
    else:
        assert items.scores is not None
        for member in items.members:
            value.put(member, items.scores[member])
    push_event = b"lpush" if items.from_start else b"rpush"
    database.put_back(items.key, value, b"zadd" if items.scores else push_event)
    if present is None and items.expires_ms is not None:
        database.set_deadline(items.key, items.expires_ms)
    return True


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
