"""The types of values: STRING, HASH, SET, LIST, ZSET and STREAM.

Keys, fields and values are `bytes` with any content; keys are case-sensitive, and empty values are allowed. A STRING
may also be a `LongString`. Hashes and sets are dicts, so that their members have the same order on every server,
whatever Python's hash seed. No value with members is empty, except a stream: removing the last member removes the key.
"""

from collections.abc import Collection, Mapping
from itertools import filterfalse
from typing import ClassVar, Final, Self, assert_never, cast

from tfraft.store.long_string import LongString, StringValue
from tfraft.store.types import member_index
from tfraft.store.types.chunked_value import ChunkedValue
from tfraft.store.types.list_value import ListValue
from tfraft.store.types.member_index import MemberIndex
from tfraft.store.types.sorted_set_value import SortedSetValue
from tfraft.store.types.stream_value import StreamValue
from tfraft.store.types.untracking import untracked

MAX_KEY_BYTES = 64 * 1024
MAX_VALUE_BYTES = 8 * 1024 * 1024


class NamedMembers[V](dict[bytes, V]):
    """The base of hashes and sets. Call `will_change` before members are added or removed."""

    __slots__ = ("__dict__",)  # A slot for the index would need an `__init__`, which is slow.

    index: MemberIndex | None = None

    def indexed(self) -> MemberIndex | None:
        """The index of the current members; None if there are too few for one."""
        is_large = len(self) >= member_index.INDEXED_FROM
        if self.index is not None:
            self.index.update(self)
        if is_large and (self.index is None or len(self.index) != len(self)):
            self.index = MemberIndex(self)
        return self.index if is_large else None

    def will_change(self, names: Collection[bytes]) -> None:
        """Note the members that may be added or removed next."""
        if self.index is not None or len(self) >= member_index.INDEXED_FROM:
            self.indexed()
            cast(MemberIndex, self.index).changed_names = names

    def add_new(self, members: Mapping[bytes, V]) -> None:
        """Add many members to a value that was never copied."""
        if self.indexed() is not None:
            cast(MemberIndex, self.index).extend(filterfalse(self.__contains__, members))
        self.update(members)
        untracked(self)

    def with_index_of(self, other: NamedMembers[V], *, is_draft: bool = False) -> Self:
        """This value, with a copy of the index of another one that has the same members."""
        if other.index is not None:
            self.index = other.index.copy(is_draft=is_draft)
        return self


class HashValue(NamedMembers[bytes]):
    """A HASH: a map from fields to values, in the order in which the fields were added."""

    __slots__ = ()

    type_name: ClassVar[bytes] = b"hash"

    replace = dict.__setitem__
    """Set the value of a field, which keeps its deadline (see `expiring_hash.py`)."""

    def copy(self) -> HashValue:
        """A copy with the same fields."""
        return HashValue(self).with_index_of(self)


class SetValue(NamedMembers[None]):
    """A SET, stored as the keys of a dict, because the order of a Python set depends on the hash seed."""

    __slots__ = ()

    type_name: ClassVar[bytes] = b"set"

    def copy(self) -> SetValue:
        """A copy with the same members."""
        return SetValue(self).with_index_of(self)


Value = StringValue | HashValue | SetValue | ChunkedValue

CHUNKED_TYPES: Final[dict[int, type[ChunkedValue]]] = {
    kind.code: kind for kind in (ListValue, SortedSetValue, StreamValue)
}
"""The types that keep their members in chunks, by their number in snapshots."""


def type_name(value: Value | None) -> bytes:
    """The name of the type, as returned by TYPE; `none` if there is no value."""
    match value:
        case None:
            return b"none"
        case bytes() | LongString():
            return b"string"
        case HashValue() | SetValue() | ChunkedValue():
            return value.type_name
        case _:
            assert_never(value)
