"""Reads all values in the copy of an object, with the help of a class in this process or on a server."""

from collections.abc import Callable
from typing import Final
from zlib import crc32

import msgspec

from tfraft.objects.calls import PROBE
from tfraft.objects.deploys.value_trees import DESCRIBE, ValueTree
from tfraft.objects.fields.entries import Note
from tfraft.objects.fields.stored_shapes import PREFIX
from tfraft.objects.values.codec import SEPARATOR, encode_unchecked
from tfraft.store.state.database import Database
from tfraft.store.types.values import HashValue

BATCH_BYTES: Final = 32 * 1024
"""A server decodes about this much at a time, so that its other clients hardly wait."""

Describe = Callable[[str, list[bytes]], list[ValueTree | None]]
"""Returns the trees for some packed values of the field with this stored name."""


def describe_on_server(
    execute: Callable[[list[bytes]], bytes], object_name: str, name: str, values: list[bytes]
) -> list[ValueTree | None]:
    """A `Describe` for the running class. Raises CommandError if the server is too old, or lacks that class."""
    reply = execute([b"EVALMETHOD_RO", object_name.encode(), DESCRIBE, PROBE + msgspec.msgpack.encode((name, values))])
    return msgspec.msgpack.decode(reply, type=list[ValueTree | None])


def read_field(database: Database, object_name: str, name: str, describe: Describe) -> ValueTree | None:
    """The whole value of the field with this stored name; None if it has neither data nor a literal default."""
    key = PREFIX + object_name.encode()
    single_values = _packed_values(database, key, b"")
    entries = _packed_values(database, key, b":" + name.encode())
    if not entries:
        return describe(name, [single_values.get(name, b"")])[0]
    layout = single_values.get(f"$layout:{name}", b"")
    if b"MutableSet" in layout:
        return ValueTree("list", "", {member: ValueTree("member", member) for member in sorted(entries)})
    trees = []
    batch = []
    size_bytes = 0
    for count, packed in enumerate(entries.values(), 1):
        batch.append(packed)
        size_bytes += len(packed) + 32
        if size_bytes >= BATCH_BYTES or count == len(entries):
            trees += describe(name, batch)
            batch = []
            size_bytes = 0
    parts = {entry: tree for entry, tree in zip(entries, trees, strict=True) if tree is not None}
    return ValueTree("list" if b"MutableSequence" in layout else "entries", "", parts)


def _packed_values(database: Database, key: bytes, suffix: bytes) -> dict[str, bytes]:
    entries = database.get(key + suffix)
    notes = database.get(key + b":$notes" + suffix)
    packed = {}
    for name, data in entries.items() if isinstance(entries, HashValue) else ():
        note = msgspec.json.decode(notes.get(name, b"{}") if isinstance(notes, HashValue) else b"{}", type=Note)
        has_form = note.form is not None and note.checksum == crc32(data)
        packed[name.decode(errors="replace")] = data + SEPARATOR + encode_unchecked(note.form) if has_form else data
    return packed
