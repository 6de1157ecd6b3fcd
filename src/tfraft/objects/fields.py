"""The fields of an object during one call. They decode only what the method uses, and keep its changes to themselves.

    tf-raft:object:Ledger            a hash with the schema version, and the fields that are single values
    tf-raft:object:Ledger:accounts   a hash with the entries of a mapping, a set or a sequence

A method may change a decoded list or record in place. So these are kept, and encoded again when it has ended.
"""

from collections import deque
from collections.abc import Callable, Iterable, Iterator, MutableMapping, MutableSequence, MutableSet
from itertools import chain
from typing import Any, Final

from tfraft.errors import CommandError, TypeMismatch
from tfraft.objects.definition import DeclaredField, MethodSignature, ObjectType
from tfraft.objects.values import ValueCodec, encode_unchecked
from tfraft.store.database import Database
from tfraft.store.types.overlay import Overlay
from tfraft.store.types.values import MAX_VALUE_BYTES, HashValue

PREFIX: Final = b"tf-raft:object:"
_SCHEMA: Final = b"$schema"
_SCHEMA_CODEC: Final = ValueCodec("the stored schema version", int)
_IMMUTABLE: Final = frozenset({int, float, str, bytes, bool, type(None)})


def stored_schema(database: Database, name: bytes) -> int:
    """The schema version of the data of the object with this name; 0 if there are none."""
    stored = database.get(PREFIX + name)
    return int(_SCHEMA_CODEC.decode(stored.get(_SCHEMA, b"0"))) if isinstance(stored, HashValue) else 0


class _Entries:
    """The hash at `key`, with the changes of a method."""

    def __init__(self, database: Database, key: bytes) -> None:
        stored = database.get(key)
        if stored is not None and not isinstance(stored, HashValue):
            raise TypeMismatch(f"the key {key.decode()} was overwritten with something other than a hash")
        self.key = key
        self._stored = stored or HashValue()
        self._is_cleared = False
        self.encoded = Overlay(self._stored)
        self._decoded: dict[bytes, tuple[Any, ValueCodec, bytes]] = {}
        """The mutable values that the method has, each with its codec and its last encoding."""

    def get(self, name: bytes, codec: ValueCodec, default: bytes | None = None) -> Any:
        """Raises KeyError if there is neither a value nor a default."""
        if name in self._decoded:
            return self._decoded[name][0]
        data = self.encoded[name] if default is None else self.encoded.get(name, default)
        value = codec.decode(data)
        if type(value) not in _IMMUTABLE:
            self._decoded[name] = value, codec, data
        return value

    def put(self, name: bytes, codec: ValueCodec, value: Any) -> None:
        data = codec.encode(value)
        if len(data) > MAX_VALUE_BYTES:
            raise CommandError(f"{codec.name}: a value may have at most {MAX_VALUE_BYTES:,} bytes, not {len(data):,}")
        self.encoded[name] = data
        if type(value) in _IMMUTABLE:
            self._decoded.pop(name, None)
        else:
            self._decoded[name] = value, codec, data

    def delete(self, name: bytes) -> None:
        del self.encoded[name]
        self._decoded.pop(name, None)

    def clear(self) -> None:
        self._is_cleared, self.encoded, self._decoded = bool(self._stored), Overlay({}), {}

    def writes(self) -> Iterator[list[bytes]]:
        """The commands that make the same changes in the store. Raises TypeMismatch."""
        for name, (value, codec, data) in list(self._decoded.items()):
            if _has_changed(value, codec, data):
                self.put(name, codec, value)
        removed, written = self.encoded.changes()
        if self._is_cleared:
            yield [b"DEL", self.key]
        if removed:
            yield [b"HDEL", self.key, *sorted(removed)]
        if written:
            yield [b"HSET", self.key, *chain.from_iterable(written.items())]

    def added_bytes(self) -> int:
        """How much larger the hash is after `writes`; negative if it is smaller."""
        removed, written = self.encoded.changes()
        replaced = self._stored if self._is_cleared else {*removed, *filter(self._stored.__contains__, written)}
        before = sum(len(name) + len(self._stored[name]) for name in replaced)
        return sum(len(name) + len(data) for name, data in written.items()) - before


def _has_changed(value: Any, codec: ValueCodec, data: bytes) -> bool:
    """Other bytes may mean the same: the order of a set differs between processes, and a record may have new fields."""
    try:
        encoded = encode_unchecked(value)
    except (TypeError, ValueError, RecursionError):
        return True
    return encoded != data and encoded != encode_unchecked(codec.decode(data))


class StoredMapping(MutableMapping[Any, Any]):
    """A field whose entries are stored one by one. Like a dict, it keeps the order in which keys were added."""

    def __init__(self, entries: _Entries, field: DeclaredField) -> None:
        self._entries = entries
        self._keys, self._values = field.keys, field.values

    def __len__(self) -> int:
        return len(self._entries.encoded)

    def __iter__(self) -> Iterator[Any]:
        return map(self._keys.decode, self._entries.encoded)

    def __contains__(self, key: object) -> bool:
        return self._keys.encode(key) in self._entries.encoded

    def __getitem__(self, key: Any) -> Any:
        try:
            return self._entries.get(self._keys.encode(key), self._values)
        except KeyError:
            raise KeyError(key) from None

    def __setitem__(self, key: Any, value: Any) -> None:
        self._entries.put(self._keys.encode(key), self._values, value)

    def __delitem__(self, key: Any) -> None:
        try:
            self._entries.delete(self._keys.encode(key))
        except KeyError:
            raise KeyError(key) from None

    def __repr__(self) -> str:
        return repr(self.copy())

    def clear(self) -> None:
        self._entries.clear()

    def copy(self) -> dict[Any, Any]:
        """All entries as a dict."""
        return dict(self)

    def popitem(self) -> tuple[Any, Any]:
        """Remove and return the last entry, as a dict does."""
        for key in deque(self, maxlen=1):
            return key, self.pop(key)
        raise KeyError("popitem(): the mapping is empty")


class StoredSet(MutableSet[Any]):
    """A set whose members are the keys of a mapping."""

    def __init__(self, members: StoredMapping) -> None:
        self._members = members

    @classmethod
    def _from_iterable(cls, members: Iterable[Any]) -> set[Any]:
        return set(members)

    def __len__(self) -> int:
        return len(self._members)

    def __iter__(self) -> Iterator[Any]:
        return iter(self._members)

    def __contains__(self, member: object) -> bool:
        return member in self._members

    def __repr__(self) -> str:
        return repr(set(self))

    def add(self, value: Any) -> None:
        self._members.setdefault(value)

    def discard(self, value: Any) -> None:
        self._members.pop(value, None)

    def clear(self) -> None:
        self._members.clear()


class StoredSequence(MutableSequence[Any]):
    """A sequence whose items are in a mapping by index. As in a list, a change before the end moves all later items."""

    def __init__(self, items: StoredMapping) -> None:
        self._items = items

    def __len__(self) -> int:
        return len(self._items)

    def __getitem__(self, index: Any) -> Any:
        found = range(len(self))[index]
        return [self._items[place] for place in found] if isinstance(found, range) else self._items[found]

    def __setitem__(self, index: Any, value: Any) -> None:
        if isinstance(index, slice):
            items = self[:]
            items[index] = value
            self._replace_from(0, items)
        else:
            self._items[range(len(self))[index]] = value

    def __delitem__(self, index: Any) -> None:
        found = range(len(self))[index]
        places = found if isinstance(found, range) else [found]
        start = min(places, default=len(self))
        self._replace_from(start, [self[place] for place in range(start, len(self)) if place not in places])

    def __eq__(self, other: object) -> bool:
        return isinstance(other, list | StoredSequence) and len(self) == len(other) and self[:] == other[:]

    def __repr__(self) -> str:
        return repr(self[:])

    def insert(self, index: int, value: Any) -> None:
        start, _, _ = slice(index, None).indices(len(self))
        self._replace_from(start, [value, *self[start:]])

    def clear(self) -> None:
        self._items.clear()

    def _replace_from(self, start: int, items: list[Any]) -> None:
        for place in range(start + len(items), len(self)):
            del self._items[place]
        self._items.update(enumerate(items, start))


_COLLECTIONS: Final[dict[type, tuple[Callable[[StoredMapping], Any], Callable[[Any], Any]]]] = {
    MutableMapping: (lambda mapping: mapping, dict),
    MutableSet: (StoredSet, set),
    MutableSequence: (StoredSequence, list),
}
"""For each kind of collection, its view of a stored mapping, and the built-in type."""


class ObjectState:
    """The `Backing` of an instance on which a method runs, and its `OldData` during a migration."""

    def __init__(self, database: Database, declared: ObjectType) -> None:
        self._database, self._declared = database, declared
        self._values = _Entries(database, PREFIX + declared.name.encode())
        self._collections: dict[str, _Entries] = {}
        self._views: dict[DeclaredField, Any] = {}
        self._assigned: dict[DeclaredField, Any] = {}
        self.schema = stored_schema(database, declared.name.encode())
        self.instance = declared.instance(self)

    def read(self, field: DeclaredField) -> Any:
        if field.kind is None:
            try:
                return self._values.get(field.name.encode(), field.values, field.default)
            except KeyError:
                raise AttributeError(f"{field.title} has no value yet: give it a default in the class") from None
        if field not in self._views:
            view, _ = _COLLECTIONS[field.kind]
            self._views[field] = view(StoredMapping(self._entries_of(field.name), field))
        return self._views[field]

    def write(self, field: DeclaredField, value: Any) -> None:
        if field.kind is None:
            self._values.put(field.name.encode(), field.values, value)
        elif not isinstance(value, field.kind):
            raise TypeMismatch(f"{field.title}: Expected `{field.kind.__name__}`, got `{type(value).__name__}`")
        elif value is not self.read(field):  # It is the same after `+=`.
            # Stored at the end, as the method may use both again: `batch, self.jobs = self.jobs, []`.
            self._views[field] = self._assigned[field] = value

    def call(self, method: MethodSignature, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
        return method.function(self.instance, *args, **kwargs)

    start = call

    def take(self, name: str, old_type: Any, default: Any = None) -> Any:
        """See `OldData`."""
        field = DeclaredField(self._declared.name, name, old_type)
        if field.kind is not None:
            _, builtin = _COLLECTIONS[field.kind]
            value = builtin(self.read(field))
            self.read(field).clear()
            return value
        if name.encode() not in self._values.encoded:
            return default
        value = self.read(field)
        self._values.delete(name.encode())
        return value

    def writes(self) -> list[list[bytes]]:
        """The commands that store the changes; call it once. Raises TypeMismatch."""
        for field, pairs in [(field, list(_pairs_in(value))) for field, value in self._assigned.items()]:
            mapping = StoredMapping(self._entries_of(field.name), field)
            mapping.clear()
            mapping.update(pairs)
        return [words for entries in (self._values, *self._collections.values()) for words in entries.writes()]

    def schema_write(self) -> list[bytes]:
        """The command that marks the data as having the schema of the class."""
        return [b"HSET", self._values.key, _SCHEMA, b"%d" % self._declared.schema]

    def added_bytes(self) -> int:
        """How much larger the data are after `writes`; negative if they are smaller."""
        return sum(entries.added_bytes() for entries in (self._values, *self._collections.values()))

    def _entries_of(self, name: str) -> _Entries:
        if name not in self._collections:
            self._collections[name] = _Entries(self._database, b"%b:%b" % (self._values.key, name.encode()))
        return self._collections[name]


def _pairs_in(collection: Any) -> Iterable[tuple[Any, Any]]:
    """The entries of the mapping in which a collection is stored."""
    if isinstance(collection, MutableMapping):
        return collection.items()
    return enumerate(collection) if isinstance(collection, MutableSequence) else dict.fromkeys(collection).items()
