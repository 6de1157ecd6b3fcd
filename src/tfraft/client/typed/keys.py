"""Typed methods for keys of any type; names and order of arguments are those of redis-py."""

from functools import partial
from typing import Any

from tfraft.client.conversion import Several, Text, Word, each_of
from tfraft.client.request import Request, command
from tfraft.client.typed.options import (
    Moment,
    Seconds,
    flags,
    milliseconds,
    named,
    seconds,
    unix_milliseconds,
    unix_seconds,
)
from tfraft.client.typed.return_types import (
    as_done,
    as_flag,
    as_int,
    as_it_is,
    as_page,
    as_text,
    as_value,
    as_values,
    as_values_or_none,
)


class KeyCommands[String = Any]:
    """Commands for keys of any type, and for the whole key space."""

    @command
    def delete(self, *keys: Text, once: Text | None = None) -> Request[int]:
        """Delete keys; returns how many existed."""
        return Request(["DEL", *keys], as_int, once)

    @command
    def unlink(self, *keys: Text, once: Text | None = None) -> Request[int]:
        """Delete keys; returns how many existed."""
        return Request(["UNLINK", *keys], as_int, once)

    @command
    def exists(self, *keys: Text) -> Request[int]:
        """The number of these keys that exist."""
        return Request(["EXISTS", *keys], as_int)

    @command
    def touch(self, *keys: Text) -> Request[int]:
        """The number of these keys that exist."""
        return Request(["TOUCH", *keys], as_int)

    @command
    def type(self, key: Text) -> Request[str]:
        """The type of a key's value: string, hash, set, list, zset, stream or none."""
        return Request(["TYPE", key], as_text)

    @command
    def keys(self, pattern: Text = "*") -> Request[list[String]]:
        """All keys that match `pattern`. Reads every key."""
        return Request(["KEYS", pattern], as_values)

    @command
    def scan(
        self,
        cursor: int = 0,
        match: Text | None = None,
        count: int | None = None,
        _type: Text | None = None,
    ) -> Request[tuple[int, list[String]]]:
        """Some of the keys, and the cursor for the next call, which is 0 at the end."""
        return Request(["SCAN", cursor, *named(match=match, count=count, type=_type)], as_page)

    @command
    def randomkey(self) -> Request[String | None]:
        """A random key; None if there is none."""
        return Request(["RANDOMKEY"], as_value)

    @command
    def dbsize(self) -> Request[int]:
        """The number of keys."""
        return Request(["DBSIZE"], as_int)

    @command
    def ping(self) -> Request[bool]:
        """True if the cluster answers a read. Otherwise raises `Unavailable`."""
        return Request(["DBSIZE"], lambda _: True)

    @command
    def flushdb(self, asynchronous: bool = False, *, once: Text | None = None) -> Request[bool]:
        """Delete all keys."""
        words = ["FLUSHDB", "ASYNC"] if asynchronous else ["FLUSHDB"]
        return Request(words, as_done, once)

    @command
    def flushall(self, asynchronous: bool = False, *, once: Text | None = None) -> Request[bool]:
        """Delete all keys."""
        words = ["FLUSHALL", "ASYNC"] if asynchronous else ["FLUSHALL"]
        return Request(words, as_done, once)

    @command
    def memory_usage(self, key: Text, samples: int | None = None) -> Request[int | None]:
        """The approximate memory in bytes that a key and its value need; None if it does not exist."""
        return Request(["MEMORY", "USAGE", key, *named(samples=samples)], as_it_is)

    @command
    def object(self, infotype: Text, key: Text) -> Request[Any]:
        """Internal information about a value: its encoding, refcount, idletime or freq."""
        return Request(["OBJECT", infotype, key], as_it_is)

    @command
    def rename(self, src: Text, dst: Text, *, once: Text | None = None) -> Request[bool]:
        """Rename a key, replacing an existing `dst`."""
        return Request(["RENAME", src, dst], as_done, once)

    @command
    def renamenx(self, src: Text, dst: Text, *, once: Text | None = None) -> Request[bool]:
        """Rename a key if `dst` does not exist; returns whether it was renamed."""
        return Request(["RENAMENX", src, dst], as_flag, once)

    @command
    def copy(
        self,
        source: Text,
        destination: Text,
        replace: bool = False,
        destination_db: int | None = None,
        *,
        once: Text | None = None,
    ) -> Request[bool]:
        """Copy a key if `destination` does not exist, or always with `replace`; returns whether it was copied."""
        database = named(db=destination_db)
        return Request(["COPY", source, destination, *database, *flags(replace=replace)], as_flag, once)

    @command
    def dump(self, key: Text) -> Request[String | None]:
        """The value in the format of Redis, for `restore`; None if the key does not exist."""
        return Request(["DUMP", key], as_value)

    @command
    def restore(
        self,
        key: Text,
        ttl: float,
        member: Word,
        replace: bool = False,
        absttl: bool = False,
        idletime: int | None = None,
        frequency: int | None = None,
        *,
        once: Text | None = None,
    ) -> Request[String]:
        """Create a key from the result of `dump`. It expires after `ttl` milliseconds, or never if that is 0."""
        options = [*flags(replace=replace, absttl=absttl), *named(idletime=idletime, freq=frequency)]
        return Request(["RESTORE", key, ttl, member, *options], as_it_is, once)

    @command
    def sort(
        self,
        key: Text,
        start: int | None = None,
        num: int | None = None,
        by: Text | None = None,
        get: Several | None = None,
        desc: bool = False,
        alpha: bool = False,
        store: Text | None = None,
        groups: bool = False,
        *,
        once: Text | None = None,
    ) -> Request[Any]:
        """The members of a list, a set or a sorted set in order; with `store`, stores them and returns how many.

        `by` and `get` are patterns of other keys, in which * stands for the member. `groups` returns the results of
        several `get` as tuples."""
        words = ["SORT", key, *_sort_options(start, num, by, get, desc, alpha)]
        if store is not None:
            return Request([*words, "STORE", store], as_int, once)
        size = len(each_of(get)) if groups and get is not None else 0
        return Request(words, partial(_grouped, size) if size else as_values_or_none)

    @command
    def sort_ro(
        self,
        key: Text,
        start: int | None = None,
        num: int | None = None,
        by: Text | None = None,
        get: Several | None = None,
        desc: bool = False,
        alpha: bool = False,
    ) -> Request[list[String | None]]:
        """Like `sort`, as a read."""
        return Request(["SORT_RO", key, *_sort_options(start, num, by, get, desc, alpha)], as_values_or_none)

    @command
    def expire(
        self,
        key: Text,
        time: Seconds,
        nx: bool = False,
        xx: bool = False,
        gt: bool = False,
        lt: bool = False,
        *,
        once: Text | None = None,
    ) -> Request[bool]:
        """Set the time to live of a key; returns whether the key exists and the conditions hold."""
        return Request(["EXPIRE", key, seconds(time), *flags(nx=nx, xx=xx, gt=gt, lt=lt)], as_flag, once)

    @command
    def pexpire(
        self,
        key: Text,
        time: Seconds,
        nx: bool = False,
        xx: bool = False,
        gt: bool = False,
        lt: bool = False,
        *,
        once: Text | None = None,
    ) -> Request[bool]:
        """Like `expire`, in milliseconds."""
        return Request(["PEXPIRE", key, milliseconds(time), *flags(nx=nx, xx=xx, gt=gt, lt=lt)], as_flag, once)

    @command
    def expireat(
        self,
        key: Text,
        when: Moment,
        nx: bool = False,
        xx: bool = False,
        gt: bool = False,
        lt: bool = False,
        *,
        once: Text | None = None,
    ) -> Request[bool]:
        """Set the expiry time of a key, in seconds since 1970."""
        return Request(["EXPIREAT", key, unix_seconds(when), *flags(nx=nx, xx=xx, gt=gt, lt=lt)], as_flag, once)

    @command
    def pexpireat(
        self,
        key: Text,
        when: Moment,
        nx: bool = False,
        xx: bool = False,
        gt: bool = False,
        lt: bool = False,
        *,
        once: Text | None = None,
    ) -> Request[bool]:
        """Like `expireat`, in milliseconds."""
        return Request(["PEXPIREAT", key, unix_milliseconds(when), *flags(nx=nx, xx=xx, gt=gt, lt=lt)], as_flag, once)

    @command
    def persist(self, key: Text, *, once: Text | None = None) -> Request[bool]:
        """Remove the expiry time of a key; returns whether it had one."""
        return Request(["PERSIST", key], as_flag, once)

    @command
    def ttl(self, key: Text) -> Request[int]:
        """The remaining time to live in seconds; -1 if the key does not expire, -2 if it does not exist."""
        return Request(["TTL", key], as_int)

    @command
    def pttl(self, key: Text) -> Request[int]:
        """Like `ttl`, in milliseconds."""
        return Request(["PTTL", key], as_int)

    @command
    def expiretime(self, key: Text) -> Request[int]:
        """The expiry time in seconds since 1970; -1 if the key does not expire, -2 if it does not exist."""
        return Request(["EXPIRETIME", key], as_int)

    @command
    def pexpiretime(self, key: Text) -> Request[int]:
        """Like `expiretime`, in milliseconds."""
        return Request(["PEXPIRETIME", key], as_int)


def _sort_options(
    start: int | None, num: int | None, by: Text | None, get: Several | None, desc: bool, alpha: bool
) -> list[Word]:
    words = named(by=by)
    if start is not None and num is not None:
        words += ["LIMIT", start, num]
    if get is not None:
        for pattern in each_of(get):
            words += ["GET", pattern]
    return [*words, *flags(desc=desc, alpha=alpha)]


def _grouped(size: int, values: list[Any]) -> list[tuple[Any, ...]]:
    return [tuple(values[first : first + size]) for first in range(0, len(values), size)]
