"""The keys of mappings and the members of sets. Keys that are equal in Python must find the same entry.

The *name* of an entry is the JSON of its key, with decimals and times in one form. For most types, equal keys then have
the same name. A number is looked for under each of its few names. Other keys, such as a dataclass with a `Decimal`, may
have any number of names. They also have an *identity*, which is the same for equal keys, and an index leads from there
to the name, unless the two are the same.

A local time that a change of the clocks repeats or skips is *unclear*. In Python, it equals only the same reading of
the clock in the same zone, whatever its `fold`. So it is named by its first fold, and a *mark* of white space after the
JSON keeps it apart from other times at that moment.
"""

from collections.abc import Callable, Hashable, Iterator
from contextlib import suppress
from dataclasses import fields, is_dataclass
from datetime import UTC, date, datetime, time
from decimal import MAX_PREC, Context, Decimal
from functools import cached_property
from itertools import chain, islice
from typing import Any, Final
from zlib import crc32

from msgspec import inspect, structs

from tfraft.errors import TypeMismatch
from tfraft.objects.entries import FieldEntries
from tfraft.objects.forms import Form
from tfraft.objects.hashes import ChangedHash
from tfraft.objects.records import compared_names, declared_names, set_attribute
from tfraft.objects.values import ValueCodec, encode_unchecked, types_in

MAX_INDEXED_LATER: Final = 20_000
"""How many keys are indexed in a field that was stored without an index. Others are found only by their name."""

_IS_COMPLETE: Final = b""
"""This member of an index says that it has been built."""
_MARK_DIGITS: Final = bytes.maketrans(b"01", b" \t")
_RECORDS: Final = (inspect.DataclassType, inspect.StructType)
_WITH_MANY_NAMES: Final = (inspect.AnyType, inspect.CustomType, inspect.FloatType, inspect.UnionType, inspect.TimeType)
_WITH_ONE_FORM: Final = (inspect.DecimalType, inspect.DateTimeType, inspect.FrozenSetType)


class KeyCodec(ValueCodec):
    """The keys of a mapping. Text has no quotes, so that Redis clients see `ada`, not `"ada"`."""

    def __init__(self, name: str, annotation: Any) -> None:
        super().__init__(name, annotation)
        self.is_plain = self._plain_type is not None
        self.is_text = isinstance(self.info, inspect.StrType)
        types = list(types_in(self.info))
        records = [one.cls for one in types if isinstance(one, _RECORDS)]
        self.has_records = bool(self.records) or any(isinstance(one, inspect.CustomType) for one in types)
        self.has_union_of_records = self._decode_at_once is None
        loose = (*_WITH_MANY_NAMES, *_WITH_ONE_FORM) if records else _WITH_MANY_NAMES
        self.has_many_names = any(isinstance(one, loose) for one in types) or any(
            compared_names(cls) != declared_names(cls) for cls in records
        )

    def name_of(self, key: Any) -> bytes:
        """Raises TypeMismatch."""
        if type(key) is self._plain_type and (text := str(key)).isascii():  # Saves a tenth of a typical call.
            return text.encode()
        data, form = self.encode(key)
        if not isinstance(key, Hashable) or (declared_names(key.__class__) is not None and _is_by_identity(key)):
            raise TypeMismatch(f"{self.name} must be hashable by its value, unlike a `{type(key).__name__}`")
        if self.is_text and isinstance(key, str):
            return key.encode()
        if mark := _mark_of(key) if form else b"":
            data = encode_unchecked(self.decode(data, form and _with_first_folds(form)))
        read = self.decode(data)
        if not self.has_its_classes(read, form):
            raise TypeMismatch(f"{self.name}: the records of a union in a key need attributes that tell them apart")
        if self.has_records:
            _set_defaults(read)
        return encode_unchecked(_in_one_form(read)) + mark

    def key_of(self, name: bytes) -> Any:
        """The key with this name. Raises TypeMismatch."""
        return str(name, "utf-8") if self.is_text else _hashable(self.decode(name))

    def original_of(self, key: Any, name: bytes) -> str:
        """What `unpack` needs to return `key`; nothing if `key_of` does that."""
        if self.is_text or type(key) is self._plain_type:
            return ""
        packed = self.pack(key)
        return "" if packed == name else packed.decode()


def other_type(title: str, stored_as: str) -> TypeMismatch:
    """The error for a field that does not fit its data."""
    return TypeMismatch(
        f"{title} was stored {stored_as}: raise the schema of the class, and in migrate(), "
        "take the field with the type that it had"
    )


def _parts_of(key: Any) -> Iterator[Any]:
    """A key, and all that is in it and counts for its equality."""
    yield key
    names = declared_names(key.__class__)
    parts = key if isinstance(key, tuple | frozenset) else ()
    for part in [getattr(key, name) for name in compared_names(key.__class__) or names] if names else parts:
        yield from _parts_of(part)


def _set_defaults(key: Any) -> None:
    """msgspec leaves a missing attribute of a dataclass to its class, and then omits it from the JSON."""
    for record in filter(is_dataclass, _parts_of(key)):
        for field in fields(record):
            if field.init:
                set_attribute(record, field.name, getattr(record, field.name))


def _mark_of(key: Any) -> bytes:
    times = (part for part in _parts_of(key) if isinstance(part, datetime))
    unclear = [one for one in times if one.replace(fold=0).utcoffset() != one.replace(fold=1).utcoffset()]
    readings = sorted(f"{one.tzinfo} {one.replace(tzinfo=None)}" for one in unclear)
    return f"{crc32(repr(readings).encode()):032b}".encode().translate(_MARK_DIGITS) if unclear else b""


def _mark_in(name: bytes) -> bytes:
    return name[len(name.rstrip()) :]


def _with_first_folds(form: Form) -> Form:
    parts = {label: _with_first_folds(part) for label, part in form.parts.items()}
    return structs.replace(form, detail=[form.detail[0], 0] if form.type == "zone" else form.detail, parts=parts)


def _is_by_identity(record: Any) -> bool:
    return bool(hash(record) == object.__hash__(record))


def _hashable(key: Any) -> Any:
    return tuple(map(_hashable, key)) if type(key) is list else key


def _in_one_form(key: Any, other: Callable[[Any], Any] = lambda key: key) -> Any:
    """The form in which a key is named. `other` converts the parts that are not known here."""
    match key:
        case Decimal():
            return Decimal(f"{key.normalize(Context(prec=MAX_PREC)) or Decimal():f}")
        case datetime() if key.tzinfo is not None:
            return key.astimezone(UTC)
        case tuple():
            return [_in_one_form(part, other) for part in key]
        case frozenset():
            return sorted((_in_one_form(part, other) for part in key), key=encode_unchecked)
        case _:
            return other(key)


class _OwnEquality(Exception):
    """Only the class of a key can tell which keys are equal."""


def _compared(part: Any) -> Any:
    if isinstance(part, bool) or (isinstance(part, float) and part.is_integer()):
        return int(part)
    if isinstance(part, time) and part.utcoffset() is not None:
        return datetime.combine(date(2000, 1, 2), part).astimezone(UTC)
    if isinstance(part, list):
        return _in_one_form(tuple(part), _compared)
    if declared_names(part.__class__) is None:
        return part
    names = compared_names(part.__class__)
    if names is None:
        raise _OwnEquality
    return {name: _in_one_form(getattr(part, name), _compared) for name in names}


class KeyFinder:
    """Finds the entries of one field among its `entries`. `open_index` returns the index of that field."""

    def __init__(self, codec: KeyCodec, entries: FieldEntries, open_index: Callable[[], ChangedHash]) -> None:
        self._codec, self._entries, self._names, self._open_index = codec, entries, entries.data, open_index
        self._is_checked = not codec.has_records
        if codec.is_plain or codec.is_text:
            self.find = codec.name_of  # type: ignore[method-assign]  # Such keys have only one name.

    def find(self, key: Any) -> bytes:
        """The name of the entry whose key equals `key`; if there is none, the name for a new one."""
        name = self._codec.name_of(key)
        if name in self._names:
            return name
        if not self._is_checked:
            self._check_first()
        found = self._lookup(key, name)
        if found is None and self._entries.has_old_names and _mark_in(name):
            found = self._lookup_without_zones(key)
        return found or name

    def add(self, key: Any, name: bytes) -> None:
        """Note a new entry, after `find` has returned its name."""
        if self._is_indexed(key):
            try:
                self._add_to(self._index, name)
            except _OwnEquality:
                self._by_equality[key] = name

    def remove(self, key: Any, name: bytes) -> None:
        """Note that an entry is gone."""
        if self._is_indexed(key):
            with suppress(_OwnEquality):
                self._index.update_to(self._identity(name), None)

    def clear(self) -> None:
        """Note that all entries are gone."""
        if self._codec.has_many_names:
            self._open_index().clear()
            vars(self).pop("_index", None)

    def _lookup(self, key: Any, name: bytes) -> bytes | None:
        others = self._other_names(key, name) if self._codec.has_many_names else ()
        return next(filter(self._names.__contains__, chain([name], others)), None)

    def _lookup_without_zones(self, key: Any) -> bytes | None:
        """Release 0.2 has stored an unclear time without a mark, and without a note on its zone."""
        key = self._codec.key_of(encode_unchecked(key))
        found = self._lookup(key, self._codec.name_of(key))
        return None if found is None or self._entries.note_of(found).key else found

    def _check_first(self) -> None:
        """If a record in the keys has changed its attributes, stored keys would seem to be missing."""
        first, is_found = next(iter(self._names), b""), True
        with suppress(TypeMismatch):  # There may be none, and during a migration, the old entries may have any type.
            key = self._codec.key_of(first)
            is_found = self._lookup(key, self._codec.name_of(key) + _mark_in(first)) is not None
        if not is_found:
            raise other_type(self._codec.name, "with another type")
        self._is_checked = True

    def _is_indexed(self, key: Any) -> bool:
        return self._codec.has_many_names and not (key is None or isinstance(key, str | int | float))

    def _other_names(self, key: Any, name: bytes) -> Iterator[bytes]:
        if isinstance(key, int | float):
            whole = int(key)
            numbers = [whole, *([float(whole)] if abs(whole) < 1e308 else []), bool(whole), -0.0]
            yield from (encode_unchecked(number) for number in numbers if number == key)
        elif self._is_indexed(key):
            try:
                yield (identity := self._identity(name))
                yield self._index.get(identity, name)
            except _OwnEquality:
                yield self._by_equality.get(key, name)

    def _identity(self, name: bytes) -> bytes:
        key = self._codec.key_of(name)
        identity = _in_one_form(key, _compared)
        if self._codec.has_union_of_records:
            classes = sorted(
                type(part).__name__ for part in _parts_of(key) if declared_names(part.__class__) is not None
            )
            identity = [identity, *classes] if classes else identity
        return encode_unchecked(identity) + _mark_in(name)

    def _add_to(self, index: ChangedHash, name: bytes) -> None:
        identity = self._identity(name)
        index.update_to(identity, None if identity == name else name)

    @cached_property
    def _index(self) -> ChangedHash:
        index = self._open_index()
        if _IS_COMPLETE not in index:
            for name in islice(self._names, MAX_INDEXED_LATER):
                self._add_to(index, name)
            index[_IS_COMPLETE] = b""
        return index

    @cached_property
    def _by_equality(self) -> dict[Any, bytes]:
        return {self._codec.key_of(name): name for name in self._names}
