"""Typed methods for the expiry times of hash fields; names and order of arguments are those of redis-py."""

from collections.abc import Sequence
from enum import Enum
from typing import Any

from tfraft.client.conversion import Pairs, Text, Word
from tfraft.client.request import Request, command
from tfraft.client.typed import options
from tfraft.client.typed.options import Moment, Seconds, expiry, flags
from tfraft.client.typed.return_types import as_flag, as_ints, as_values_or_none


def _fields(fields: Sequence[Word], number: int | None = None) -> list[Word]:
    return ["FIELDS", len(fields) if number is None else number, *fields]


class HashFieldCommands[String = Any]:
    """Commands for the expiry times of single fields of a hash.

    `hexpire` and similar methods return a number for each field: 1 if the time was set, 2 if the field was deleted
    because the time has passed, 0 if the condition does not hold, and -2 if it does not exist."""

    @command
    def hexpire(
        self,
        key: Text,
        seconds: Seconds,
        *fields: Text,
        nx: bool = False,
        xx: bool = False,
        gt: bool = False,
        lt: bool = False,
        once: Text | None = None,
    ) -> Request[list[int]]:
        """Set the time to live of fields."""
        time = options.seconds(seconds)
        return Request(["HEXPIRE", key, time, *flags(nx=nx, xx=xx, gt=gt, lt=lt), *_fields(fields)], as_ints, once)

    @command
    def hpexpire(
        self,
        key: Text,
        milliseconds: Seconds,
        *fields: Text,
        nx: bool = False,
        xx: bool = False,
        gt: bool = False,
        lt: bool = False,
        once: Text | None = None,
    ) -> Request[list[int]]:
        """Like `hexpire`, in milliseconds."""
        time = options.milliseconds(milliseconds)
        return Request(["HPEXPIRE", key, time, *flags(nx=nx, xx=xx, gt=gt, lt=lt), *_fields(fields)], as_ints, once)

    @command
    def hexpireat(
        self,
        key: Text,
        unix_time_seconds: Moment,
        *fields: Text,
        nx: bool = False,
        xx: bool = False,
        gt: bool = False,
        lt: bool = False,
        once: Text | None = None,
    ) -> Request[list[int]]:
        """Set the expiry time of fields, in seconds since 1970."""
        time = options.unix_seconds(unix_time_seconds)
        return Request(["HEXPIREAT", key, time, *flags(nx=nx, xx=xx, gt=gt, lt=lt), *_fields(fields)], as_ints, once)

    @command
    def hpexpireat(
        self,
        key: Text,
        unix_time_milliseconds: Moment,
        *fields: Text,
        nx: bool = False,
        xx: bool = False,
        gt: bool = False,
        lt: bool = False,
        once: Text | None = None,
    ) -> Request[list[int]]:
        """Like `hexpireat`, in milliseconds."""
        time = options.unix_milliseconds(unix_time_milliseconds)
        return Request(["HPEXPIREAT", key, time, *flags(nx=nx, xx=xx, gt=gt, lt=lt), *_fields(fields)], as_ints, once)

    @command
    def hpersist(self, key: Text, *fields: Text, once: Text | None = None) -> Request[list[int]]:
        """Remove the expiry time of fields. For each: 1 if it had one, -1 if not, -2 if it does not exist."""
        return Request(["HPERSIST", key, *_fields(fields)], as_ints, once)

    @command
    def httl(self, key: Text, *fields: Text) -> Request[list[int]]:
        """The time to live of fields in seconds; -1 if a field does not expire, -2 if it does not exist."""
        return Request(["HTTL", key, *_fields(fields)], as_ints)

    @command
    def hpttl(self, key: Text, *fields: Text) -> Request[list[int]]:
        """Like `httl`, in milliseconds."""
        return Request(["HPTTL", key, *_fields(fields)], as_ints)

    @command
    def hexpiretime(self, key: Text, *fields: Text) -> Request[list[int]]:
        """The expiry time of fields in seconds since 1970, or a negative number as for `httl`."""
        return Request(["HEXPIRETIME", key, *_fields(fields)], as_ints)

    @command
    def hpexpiretime(self, key: Text, *fields: Text) -> Request[list[int]]:
        """Like `hexpiretime`, in milliseconds."""
        return Request(["HPEXPIRETIME", key, *_fields(fields)], as_ints)

    @command
    def hgetdel(self, key: Text, *fields: Text, once: Text | None = None) -> Request[list[String | None]]:
        """The values of several fields, which are deleted; None for those that do not exist."""
        return Request(["HGETDEL", key, *_fields(fields)], as_values_or_none, once)

    @command
    def hgetex(
        self,
        key: Text,
        *fields: Text,
        ex: Seconds | None = None,
        px: Seconds | None = None,
        exat: Moment | None = None,
        pxat: Moment | None = None,
        persist: bool = False,
        once: Text | None = None,
    ) -> Request[list[String | None]]:
        """The values of several fields. Also sets their expiry time, or removes it with `persist`."""
        changes = [*expiry(ex, px, exat, pxat), *flags(persist=persist)]
        return Request(["HGETEX", key, *changes, *_fields(fields)], as_values_or_none, once)

    @command
    def hsetex(
        self,
        key: Text,
        field: Text | None = None,
        value: Word | None = None,
        mapping: Pairs | None = None,
        items: Sequence[Word] | None = None,
        ex: Seconds | None = None,
        px: Seconds | None = None,
        exat: Moment | None = None,
        pxat: Moment | None = None,
        data_persist_option: Enum | str | None = None,
        keepttl: bool = False,
        *,
        once: Text | None = None,
    ) -> Request[bool]:
        """Set fields, given as for `hset`, with an expiry time; returns whether they were set.

        With `data_persist_option="FNX"`, they are set only if none of them exists, and with "FXX" only if all do."""
        pairs = options.field_pairs("hsetex", field, value, mapping, items)
        choices = [*options.choice(data_persist_option), *expiry(ex, px, exat, pxat), *flags(keepttl=keepttl)]
        return Request(["HSETEX", key, *choices, *_fields(pairs, len(pairs) // 2)], as_flag, once)
