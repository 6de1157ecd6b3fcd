"""Reads all values in the copy of an object, with the help of a class in this process or on a server."""

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from typing import Final
from zlib import crc32

import msgspec

from tfraft.errors import CommandError
from tfraft.objects.calls import PROBE
from tfraft.objects.deploys.value_parts import DESCRIBE, Part, Place
from tfraft.objects.fields.entries import Note
from tfraft.objects.fields.hashes import ChangedHash, DatabaseView
from tfraft.objects.fields.stored_shapes import PREFIX
from tfraft.objects.values.codec import SEPARATOR, encode_unchecked

BATCH_BYTES: Final = 32 * 1024
"""A server decodes about this much at a time, so that its other clients hardly wait."""

Describe = Callable[[str, dict[Place, bytes]], list[Part]]
"""Returns the parts of some packed values of the field with this stored name."""


def describe_on_server(execute: Callable[..., bytes], owner: str, name: str, values: dict[Place, bytes]) -> list[Part]:
    """A `Describe` for the running class `owner`. Raises CommandError."""
    reply = execute([b"EVALMETHOD_RO", owner.encode(), DESCRIBE, PROBE + msgspec.msgpack.encode((name, values))])
    return msgspec.msgpack.decode(reply, type=list[Part])


def lacks_running_class(error: CommandError) -> bool:
    """Whether `describe_on_server` has failed because that server does not have the class that serves the data."""
    return str(error).startswith("NOMETHOD")


def parts_of_field(database: DatabaseView, owner: str, name: str, describe: Describe) -> Iterator[Part]:
    """All parts of the field with this stored name."""
    single_values = dict(_packed_values(database, owner, ""))
    entries = dict(_packed_values(database, owner, f":{name}"))
    if not entries:
        yield from describe(name, {(name,): single_values.get(name, b"")})
        return
    layout = single_values.get(f"$layout:{name}", b"MutableMapping")
    yield Part((name,), name, "mapping" if b"MutableMapping" in layout else "collection", f"of size {len(entries)}")
    if b"MutableSet" in layout:
        yield from (Part((name, member), name, "str", member) for member in entries)
        return
    batch: dict[Place, bytes] = {}
    size_bytes = 0
    for key, packed in entries.items():
        batch[name, f"#{key}" if b"MutableSequence" in layout else key] = packed
        size_bytes += len(key) + len(packed)
        if size_bytes >= BATCH_BYTES:
            yield from describe(name, batch)
            batch = {}
            size_bytes = 0
    yield from describe(name, batch)


def with_typed_dicts(parts: dict[Place, Part], shape_paths: Iterable[str]) -> dict[Place, Part]:
    """The same parts, with each TypedDict as a record, so that the loss of its key is not named like that of an entry.

    Servers describe it as a mapping. It is recognized by its keys: the shapes have all of them as attributes."""
    paths = {re.sub(r"\|\w+|\[\d+]|[:=].*", "", path) for path in shape_paths}
    keys = defaultdict(list)
    for place in parts:
        keys[place[:-1]].append(place[-1])
    found: dict[Place, Part] = {}
    for place, part in parts.items():
        path = part.path
        kind = part.kind
        text = part.text
        if (outer := parts.get(place[:-1])) is not None:
            has_become_attribute = found[outer.place].kind != outer.kind
            suffix = f".{place[-1]}" if has_become_attribute else part.path.removeprefix(outer.path)
            path = found[outer.place].path + suffix
        has_entries = outer is None and f"{path}[key]" in paths
        names = keys[place] if kind == "mapping" and not has_entries else []
        if names and all(f"{path}.{name}" in paths for name in names):
            kind = "record"
            text = "dict"
        found[place] = Part(place, path, kind, text, part.may_be_default)
    return found


def notes_of(database: DatabaseView, owner: str, suffix: str) -> dict[bytes, Note]:
    """The notes of the entries of a field, whose `suffix` is a colon and its name; if empty, of the single values."""
    notes = ChangedHash(database, PREFIX + f"{owner}:$notes{suffix}".encode()).stored
    return {name: msgspec.json.decode(note, type=Note) for name, note in notes.items()}


def _packed_values(database: DatabaseView, owner: str, suffix: str) -> Iterator[tuple[str, bytes]]:
    notes = notes_of(database, owner, suffix)
    for name, data in ChangedHash(database, PREFIX + f"{owner}{suffix}".encode()).stored.items():
        note = notes.get(name) or Note()
        has_form = note.form is not None and note.checksum == crc32(data)
        yield name.decode(errors="replace"), data + SEPARATOR + encode_unchecked(note.form) if has_form else data
