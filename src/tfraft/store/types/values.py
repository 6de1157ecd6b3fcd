"""The types of values: STRING, HASH, SET, LIST, ZSET and STREAM.

Keys, fields and values are `bytes` with any content; keys are case-sensitive, and empty values are allowed. Hashes and
sets are dicts, so that their members have the same order on every server, whatever Python's hash seed. No value with
members is empty, except a stream: removing the last member removes the key.
"""

from typing import ClassVar, Final, assert_never

from tfraft.store.types.chunked_value import ChunkedValue
from tfraft.store.types.list_value import ListValue
from tfraft.store.types.sorted_set_value import SortedSetValue
from tfraft.store.types.stream_value import StreamValue

MAX_KEY_BYTES = 64 * 1024
MAX_VALUE_BYTES = 8 * 1024 * 1024


class HashValue(dict[bytes, bytes]):
    """A HASH: a map from fields to values, in the order in which the fields were added."""

    __slots__ = ()

    type_name: ClassVar[bytes] = b"hash"

    replace = dict.__setitem__
    """Set the value of a field, which keeps its deadline (see `expiring_hash`)."""

    def copy(self) -> "HashValue":
        """A copy with the same fields."""
        return HashValue(self)


class SetValue(dict[bytes, None]):
    """A SET, stored as the keys of a dict, because the order of a Python set depends on the hash seed."""

    __slots__ = ()

    type_name: ClassVar[bytes] = b"set"

    def copy(self) -> "SetValue":
        """A copy with the same members."""
        return SetValue(self)


StringValue = bytes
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
        case bytes():
            return b"string"
        case HashValue() | SetValue() | ChunkedValue():
            return value.type_name
        case _:
            assert_never(value)
