"""Copies the data of a replicated object from a running cluster, with reads that the role `read` may send.

A hash is read in batches, so that the leader goes on with its other work. HSCAN would lose the order of the entries,
on which a migration may depend. So the names are read first, and then their values.

Commands may change the object between two batches. So it is read until two copies are equal, but at most three times.
"""

import re
from typing import Final

from tfraft.client.blocking import Client
from tfraft.objects.fields.stored_shapes import PREFIX
from tfraft.store.state.database import Database
from tfraft.store.types.values import HashValue, Value
from tfraft.support.record import record

MAX_COPIES: Final = 3
MAX_ORDERED_ENTRIES: Final = 250_000
"""One reply with the names of a larger hash would hold up the leader, so such a hash is scanned."""
BATCH_ENTRIES: Final = 2000
BATCH_BYTES: Final = 1024 * 1024


@record
class ObjectCopy:
    """The keys of one object, except the markers that the option `once` stores.

    If the object `has_changed` while it was copied, the keys may be from different states."""

    database: Database
    has_changed: bool = False

    @property
    def is_ordered(self) -> bool:
        """Whether all entries have their stored order."""
        hashes = (value for _, value in self.database.items() if isinstance(value, HashValue))
        return all(len(entries) <= MAX_ORDERED_ENTRIES for entries in hashes)


def copy_object(client: Client, name: str) -> ObjectCopy:
    """A copy of the object with this name; an empty one if it has no data. Raises the errors of `client`."""
    values = _read_object(client, name)
    has_changed = True
    for _ in range(MAX_COPIES - 1):
        earlier = values
        values = _read_object(client, name)
        has_changed = values != earlier
        if not has_changed:
            break
    database = Database()
    for key, value in values.items():
        database.put(key, value)
    return ObjectCopy(database, has_changed)


def stored_objects(client: Client) -> list[str]:
    """The names of all objects that have data."""
    keys = client.scan_iter(PREFIX + b"*", BATCH_ENTRIES, "hash")
    names = {key.removeprefix(PREFIX).partition(b":")[0] for key in keys}
    return sorted(name.decode(errors="replace") for name in names)


def copy_outlines(client: Client) -> Database:
    """The main hash of each object, which has its schema, without the other hashes."""
    database = Database()
    for key in client.scan_iter(PREFIX + b"*", BATCH_ENTRIES, "hash"):
        if b":" not in key.removeprefix(PREFIX):
            database.put(key, _read_hash(client, key) or b"")
    return database


def _read_object(client: Client, name: str) -> dict[bytes, Value]:
    first_key = PREFIX + name.encode()
    escaped = re.sub(rb"[][*?\\]", rb"\\\g<0>", first_key)  # A backslash before each special character of a pattern.
    pattern = escaped + b":*"
    keys = [key for key in client.scan_iter(pattern, BATCH_ENTRIES) if not key.startswith(first_key + b":once:")]
    values: dict[bytes, Value] = {}
    for key in [first_key, *keys]:
        kind = client.type(key)
        if kind == "hash":
            if entries := _read_hash(client, key):
                values[key] = entries
        elif kind != "none":
            values[key] = b""  # The class refuses anything but a hash.
    return values


def _read_hash(client: Client, key: bytes) -> HashValue:
    if client.hlen(key) > MAX_ORDERED_ENTRIES:
        return HashValue(client.hscan_iter(key, count=BATCH_ENTRIES))
    names = client.hkeys(key)
    entries = HashValue()
    start = 0
    count = 1
    while start < len(names):
        batch = names[start : start + count]
        values = client.hmget(key, batch)
        found = {name: value for name, value in zip(batch, values, strict=True) if value is not None}
        entries.update(found)
        start += len(batch)
        size_bytes = sum(map(len, found.values()))
        fitting = BATCH_BYTES * len(batch) // max(size_bytes, 1)
        # Aim for `BATCH_BYTES`, but grow by at most eight times, since later values may be larger.
        count = max(1, min(fitting, 8 * count, BATCH_ENTRIES))
    return entries
