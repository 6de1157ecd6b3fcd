"""Typed methods for strings; names and order of arguments are those of redis-py."""

from enum import Enum
from typing import Any

from tfraft.client.conversion import Pairs, Several, Text, Word, each_of, pairs_of
from tfraft.client.request import Request, command
from tfraft.client.typed.options import Moment, Seconds, choice, expiry, flags, milliseconds, named, seconds
from tfraft.client.typed.return_types import (
    as_bytes,
    as_done,
    as_flag,
    as_float,
    as_int,
    as_it_is,
    as_row,
    as_value,
    as_values_or_none,
)


class StringCommands[String = Any]:
    """Commands for keys that hold a string, or a number in decimal digits."""

    @command
    def set(
        self,
        key: Text,
        value: Word,
        ex: Seconds | None = None,
        px: Seconds | None = None,
        nx: bool = False,
        xx: bool = False,
        keepttl: bool = False,
        exat: Moment | None = None,
        pxat: Moment | None = None,
        get: bool = False,
        *,
        ifeq: Word | None = None,
        ifne: Word | None = None,
        once: Text | None = None,
    ) -> Request[Any]:
        """Store a string, replacing any existing value; returns whether it was stored.

        With `nx` or `xx`, it is stored only if the key does not exist, or does; with `ifeq` or `ifne`, only if the
        previous string is equal to this value, or is not. With `get`, returns the previous string, or None."""
        has_flag = nx or xx or keepttl or get
        has_expiry = ex is not None or px is not None or exat is not None or pxat is not None
        has_comparison = ifeq is not None or ifne is not None
        if not (has_flag or has_expiry or has_comparison):
            return Request(["SET", key, value], as_done, once)  # Saves 15 % of the client's work for a combined SET.
        options = [
            *flags(nx=nx, xx=xx, keepttl=keepttl, get=get),
            *expiry(ex, px, exat, pxat),
            *named(ifeq=ifeq, ifne=ifne),
        ]
        return Request(["SET", key, value, *options], as_value if get else as_done, once)

    @command
    def get(self, key: Text) -> Request[String | None]:
        """The string under `key`; None if there is none."""
        return Request(["GET", key], as_value)

    @command
    def getset(self, key: Text, value: Word, *, once: Text | None = None) -> Request[String | None]:
        """Store a string; returns the previous one."""
        return Request(["GETSET", key, value], as_value, once)

    @command
    def getdel(self, key: Text, *, once: Text | None = None) -> Request[String | None]:
        """Delete a string and return it."""
        return Request(["GETDEL", key], as_value, once)

    @command
    def delex(
        self, key: Text, ifeq: Word | None = None, ifne: Word | None = None, *, once: Text | None = None
    ) -> Request[bool]:
        """Delete a key if its string is equal to `ifeq`, or is not `ifne`; returns whether it was deleted."""
        return Request(["DELEX", key, *named(ifeq=ifeq, ifne=ifne)], as_flag, once)

    @command
    def getex(
        self,
        key: Text,
        ex: Seconds | None = None,
        px: Seconds | None = None,
        exat: Moment | None = None,
        pxat: Moment | None = None,
        persist: bool = False,
        *,
        once: Text | None = None,
    ) -> Request[String | None]:
        """The string under `key`. Also sets its expiry time, or removes it with `persist`."""
        return Request(["GETEX", key, *expiry(ex, px, exat, pxat), *flags(persist=persist)], as_value, once)

    @command
    def setnx(self, key: Text, value: Word, *, once: Text | None = None) -> Request[bool]:
        """Store a string if the key does not exist; returns whether it was stored."""
        return Request(["SETNX", key, value], as_flag, once)

    @command
    def setex(self, key: Text, time: Seconds, value: Word, *, once: Text | None = None) -> Request[bool]:
        """Store a string with a time to live."""
        return Request(["SETEX", key, seconds(time), value], as_done, once)

    @command
    def psetex(self, key: Text, time_ms: Seconds, value: Word, *, once: Text | None = None) -> Request[bool]:
        """Store a string with a time to live in milliseconds."""
        return Request(["PSETEX", key, milliseconds(time_ms), value], as_done, once)

    @command
    def mget(self, keys: Several = (), *args: Text) -> Request[list[String | None]]:
        """The strings under several keys, which can be given as a list; None for those that do not exist."""
        if isinstance(keys, list) and not keys and not args:
            return Request(["DBSIZE"], lambda _: [])  # The same result as in redis-py; MGET itself needs a key.
        return Request(["MGET", *each_of(keys, args)], as_values_or_none)

    @command
    def mset(self, mapping: Pairs, *, once: Text | None = None) -> Request[bool]:
        """Store several strings atomically."""
        return Request(["MSET", *pairs_of(mapping)], as_done, once)

    @command
    def msetnx(self, mapping: Pairs, *, once: Text | None = None) -> Request[bool]:
        """Store several strings if none of the keys exists; returns whether they were stored."""
        return Request(["MSETNX", *pairs_of(mapping)], as_flag, once)

    @command
    def msetex(
        self,
        mapping: Pairs,
        data_persist_option: Enum | str | None = None,
        ex: Seconds | None = None,
        px: Seconds | None = None,
        exat: Moment | None = None,
        pxat: Moment | None = None,
        keepttl: bool = False,
        *,
        once: Text | None = None,
    ) -> Request[bool]:
        """Store several strings with the same expiry time; returns whether they were stored.

        With `data_persist_option="NX"`, they are stored only if none of the keys exists, and with "XX" only if all
        do."""
        options = [*choice(data_persist_option), *expiry(ex, px, exat, pxat), *flags(keepttl=keepttl)]
        return Request(["MSETEX", len(mapping), *pairs_of(mapping), *options], as_flag, once)

    @command
    def append(self, key: Text, value: Word, *, once: Text | None = None) -> Request[int]:
        """Append `value` to a string; returns the new length."""
        return Request(["APPEND", key, value], as_int, once)

    @command
    def strlen(self, key: Text) -> Request[int]:
        """The length of a string in bytes; 0 if it does not exist."""
        return Request(["STRLEN", key], as_int)

    @command
    def getrange(self, key: Text, start: int, end: int) -> Request[String]:
        """The bytes from `start` to `end`, inclusive; negative positions count from the end."""
        return Request(["GETRANGE", key, start, end], as_bytes)

    @command
    def substr(self, key: Text, start: int, end: int = -1) -> Request[String]:
        """The old name of `getrange`."""
        return Request(["SUBSTR", key, start, end], as_bytes)

    @command
    def lcs(
        self,
        key1: Text,
        key2: Text,
        len: bool = False,
        idx: bool = False,
        minmatchlen: int = 0,
        withmatchlen: bool = False,
    ) -> Request[Any]:
        """The longest common subsequence of two strings; with `len` its length, with `idx` the positions of its
        parts."""
        options = [*flags(len=len, idx=idx), *named(minmatchlen=minmatchlen or None), *flags(withmatchlen=withmatchlen)]
        return Request(["LCS", key1, key2, *options], as_row if idx else as_it_is)

    @command
    def setrange(self, key: Text, offset: int, value: Word, *, once: Text | None = None) -> Request[int]:
        """Overwrite a string from `offset` on; returns the new length."""
        return Request(["SETRANGE", key, offset, value], as_int, once)

    @command
    def incr(self, key: Text, amount: int = 1, *, once: Text | None = None) -> Request[int]:
        """Add to the integer under `key`, 0 if it does not exist; returns the sum."""
        return Request(["INCRBY", key, amount], as_int, once)

    @command
    def incrby(self, key: Text, amount: int = 1, *, once: Text | None = None) -> Request[int]:
        """Add to the integer under `key`, 0 if it does not exist; returns the sum."""
        return Request(["INCRBY", key, amount], as_int, once)

    @command
    def decr(self, key: Text, amount: int = 1, *, once: Text | None = None) -> Request[int]:
        """Subtract from the integer under `key`, 0 if it does not exist; returns the difference."""
        return Request(["DECRBY", key, amount], as_int, once)

    @command
    def decrby(self, key: Text, amount: int = 1, *, once: Text | None = None) -> Request[int]:
        """Subtract from the integer under `key`, 0 if it does not exist; returns the difference."""
        return Request(["DECRBY", key, amount], as_int, once)

    @command
    def incrbyfloat(self, key: Text, amount: float = 1.0, *, once: Text | None = None) -> Request[float]:
        """Add to the number under `key`, 0 if it does not exist; returns the sum."""
        return Request(["INCRBYFLOAT", key, amount], as_float, once)

    @command
    def increx(
        self,
        key: Text,
        *,
        byfloat: float | None = None,
        byint: int | None = None,
        lbound: float | None = None,
        ubound: float | None = None,
        saturate: bool = False,
        ex: Seconds | None = None,
        px: Seconds | None = None,
        exat: Moment | None = None,
        pxat: Moment | None = None,
        persist: bool = False,
        enx: bool = False,
        once: Text | None = None,
    ) -> Request[list[Any]]:
        """Add to the number under `key`, by default 1; returns the sum and what was added.

        If the sum is not between the bounds, nothing is added or, with `saturate`, as much as possible. With `enx`, the
        expiry time is set only if there is none."""
        amounts = named(byfloat=byfloat, byint=byint, lbound=lbound, ubound=ubound)
        options = [*flags(saturate=saturate, persist=persist, enx=enx), *expiry(ex, px, exat, pxat)]
        return Request(["INCREX", key, *amounts, *options], list, once)
