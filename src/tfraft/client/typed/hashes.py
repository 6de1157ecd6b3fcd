"""Typed methods for hashes; names and order of arguments are those of redis-py."""

from collections.abc import Mapping, Sequence
from typing import Any

from tfraft.client.conversion import Pairs, Several, Text, Word, each_of, pairs_of
from tfraft.client.request import Request, command
from tfraft.client.typed.options import field_pairs, flags, named
from tfraft.client.typed.return_types import (
    as_dict,
    as_dict_page,
    as_done,
    as_flag,
    as_float,
    as_int,
    as_page,
    as_row,
    as_value,
    as_values,
    as_values_or_none,
)
from tfraft.errors import CommandError


class HashCommands[String = Any]:
    """Commands for keys that hold a hash."""

    @command
    def hset(
        self,
        key: Text,
        field: Text | Pairs | None = None,
        value: Word | None = None,
        mapping: Pairs | None = None,
        items: Sequence[Word] | None = None,
        *,
        once: Text | None = None,
    ) -> Request[int]:
        """Set fields: `field`, those in `mapping`, and those in `items`, a list of alternating names and values.

        Returns the number of new fields. The mapping can also be given instead of `field`."""
        if isinstance(field, Mapping):
            if value is not None or mapping is not None:
                raise CommandError("hset needs a mapping, or a field with its value")
            mapping = field
            field = None
        return Request(["HSET", key, *field_pairs("hset", field, value, mapping, items)], as_int, once)

    @command
    def hmset(self, key: Text, mapping: Pairs, *, once: Text | None = None) -> Request[bool]:
        """Set the fields in `mapping`. Use `hset` to get the number of new fields."""
        return Request(["HMSET", key, *pairs_of(mapping)], as_done, once)

    @command
    def hsetnx(self, key: Text, field: Text, value: Word, *, once: Text | None = None) -> Request[bool]:
        """Set a field if it does not exist; returns whether it was set."""
        return Request(["HSETNX", key, field, value], as_flag, once)

    @command
    def hget(self, key: Text, field: Text) -> Request[String | None]:
        """The value of a field; None if it does not exist."""
        return Request(["HGET", key, field], as_value)

    @command
    def hmget(self, key: Text, fields: Several = (), *args: Text) -> Request[list[String | None]]:
        """The values of several fields, which can be given as a list; None for those that do not exist."""
        return Request(["HMGET", key, *each_of(fields, args)], as_values_or_none)

    @command
    def hgetall(self, key: Text) -> Request[dict[String, String]]:
        """All fields and values; empty if the key does not exist."""
        return Request(["HGETALL", key], as_dict)

    @command
    def hkeys(self, key: Text) -> Request[list[String]]:
        """The names of all fields."""
        return Request(["HKEYS", key], as_values)

    @command
    def hvals(self, key: Text) -> Request[list[String]]:
        """The values of all fields."""
        return Request(["HVALS", key], as_values)

    @command
    def hlen(self, key: Text) -> Request[int]:
        """The number of fields."""
        return Request(["HLEN", key], as_int)

    @command
    def hexists(self, key: Text, field: Text) -> Request[bool]:
        """Whether the field exists."""
        return Request(["HEXISTS", key, field], as_flag)

    @command
    def hstrlen(self, key: Text, field: Text) -> Request[int]:
        """The length of a field's value; 0 if it does not exist."""
        return Request(["HSTRLEN", key, field], as_int)

    @command
    def hdel(self, key: Text, *fields: Text, once: Text | None = None) -> Request[int]:
        """Delete fields; returns how many existed."""
        return Request(["HDEL", key, *fields], as_int, once)

    @command
    def hincrby(self, key: Text, field: Text, amount: int = 1, *, once: Text | None = None) -> Request[int]:
        """Add to the integer in a field, 0 if it does not exist; returns the sum."""
        return Request(["HINCRBY", key, field, amount], as_int, once)

    @command
    def hincrbyfloat(self, key: Text, field: Text, amount: float = 1.0, *, once: Text | None = None) -> Request[float]:
        """Add to the number in a field, 0 if it does not exist; returns the sum."""
        return Request(["HINCRBYFLOAT", key, field, amount], as_float, once)

    @command
    def hrandfield(self, key: Text, count: int | None = None, withvalues: bool = False) -> Request[Any]:
        """The name of a random field; None if there is none.

        With `count`, a list of that many different fields; if it is negative, fields may be repeated. With
        `withvalues`, each name is followed by its value."""
        if count is None:
            return Request(["HRANDFIELD", key], as_value)
        return Request(["HRANDFIELD", key, count, *flags(withvalues=withvalues)], as_row if withvalues else as_values)

    @command
    def hscan(
        self,
        key: Text,
        cursor: int = 0,
        match: Text | None = None,
        count: int | None = None,
        no_values: bool | None = None,
    ) -> Request[Any]:
        """Some of the fields, and the cursor for the next call, which is 0 at the end. With `no_values`, only the
        names."""
        if no_values:
            return Request(["HSCAN", key, cursor, *named(match=match, count=count), "NOVALUES"], as_page)
        return Request(["HSCAN", key, cursor, *named(match=match, count=count)], as_dict_page)
