"""Typed methods for sets; names and order of arguments are those of redis-py."""

from collections.abc import Collection
from typing import Any

from tfraft.client.conversion import Several, Text, Word, each_of
from tfraft.client.request import Request, command
from tfraft.client.typed.options import flags, named
from tfraft.client.typed.return_types import as_flag, as_flags, as_int, as_page, as_set, as_value, as_values


class SetCommands[String = Any]:
    """Commands for keys that hold a set. SSET, SHAS and SDEL are tf-raft's own names for SADD, SISMEMBER and SREM."""

    @command
    def sadd(self, key: Text, *members: Word, once: Text | None = None) -> Request[int]:
        """Add members; returns how many are new."""
        return Request(["SADD", key, *members], as_int, once)

    @command
    def sset(self, key: Text, *members: Word, once: Text | None = None) -> Request[int]:
        """Add members; returns how many are new."""
        return Request(["SSET", key, *members], as_int, once)

    @command
    def srem(self, key: Text, *members: Word, once: Text | None = None) -> Request[int]:
        """Remove members; returns how many existed."""
        return Request(["SREM", key, *members], as_int, once)

    @command
    def sdel(self, key: Text, *members: Word, once: Text | None = None) -> Request[int]:
        """Remove members; returns how many existed."""
        return Request(["SDEL", key, *members], as_int, once)

    @command
    def sismember(self, key: Text, member: Word) -> Request[bool]:
        """Whether `member` is in the set."""
        return Request(["SISMEMBER", key, member], as_flag)

    @command
    def shas(self, key: Text, member: Word) -> Request[bool]:
        """Whether `member` is in the set."""
        return Request(["SHAS", key, member], as_flag)

    @command
    def smismember(self, key: Text, members: Several | Word = (), *args: Word) -> Request[list[bool]]:
        """Whether each member is in the set."""
        return Request(["SMISMEMBER", key, *each_of(members, args)], as_flags)

    @command
    def smembers(self, key: Text) -> Request[set[String]]:
        """All members; empty if the key does not exist."""
        return Request(["SMEMBERS", key], as_set)

    @command
    def scard(self, key: Text) -> Request[int]:
        """The number of members."""
        return Request(["SCARD", key], as_int)

    @command
    def smove(self, source: Text, destination: Text, member: Word, *, once: Text | None = None) -> Request[bool]:
        """Move a member from one set to another; returns whether it was in the first."""
        return Request(["SMOVE", source, destination, member], as_flag, once)

    @command
    def spop(self, key: Text, count: int | None = None, *, once: Text | None = None) -> Request[Any]:
        """Remove and return a random member. With `count`, a list of that many."""
        if count is None:
            return Request(["SPOP", key], as_value, once)
        return Request(["SPOP", key, count], as_values, once)

    @command
    def srandmember(self, key: Text, number: int | None = None) -> Request[Any]:
        """A random member; None if there is none.

        With `number`, a list of that many different members; if it is negative, members may be repeated."""
        if number is None:
            return Request(["SRANDMEMBER", key], as_value)
        return Request(["SRANDMEMBER", key, number], as_values)

    @command
    def sunion(self, keys: Several = (), *args: Text) -> Request[set[String]]:
        """The union of the sets."""
        return Request(["SUNION", *each_of(keys, args)], as_set)

    @command
    def sinter(self, keys: Several = (), *args: Text) -> Request[set[String]]:
        """The intersection of the sets."""
        return Request(["SINTER", *each_of(keys, args)], as_set)

    @command
    def sdiff(self, keys: Several = (), *args: Text) -> Request[set[String]]:
        """The members of the first set that are in none of the others."""
        return Request(["SDIFF", *each_of(keys, args)], as_set)

    @command
    def sunionstore(self, destination: Text, keys: Several = (), *args: Text, once: Text | None = None) -> Request[int]:
        """Store the union of the sets; returns its size."""
        return Request(["SUNIONSTORE", destination, *each_of(keys, args)], as_int, once)

    @command
    def sinterstore(self, destination: Text, keys: Several = (), *args: Text, once: Text | None = None) -> Request[int]:
        """Store the intersection of the sets; returns its size."""
        return Request(["SINTERSTORE", destination, *each_of(keys, args)], as_int, once)

    @command
    def sdiffstore(self, destination: Text, keys: Several = (), *args: Text, once: Text | None = None) -> Request[int]:
        """Store the members of the first set that are in none of the others; returns their number."""
        return Request(["SDIFFSTORE", destination, *each_of(keys, args)], as_int, once)

    @command
    def sintercard(self, numkeys: int, keys: Collection[Text], limit: int | None = 0) -> Request[int]:
        """The size of the intersection of the sets, counted up to `limit`."""
        return Request(["SINTERCARD", numkeys, *keys, *named(limit=limit)], as_int)

    @command
    def sunioncard(
        self, numkeys: int, keys: Collection[Text], limit: int | None = 0, approx: bool = False
    ) -> Request[int]:
        """The size of the union of the sets, counted up to `limit`. It is always exact."""
        return Request(["SUNIONCARD", numkeys, *keys, *flags(approx=approx), *named(limit=limit)], as_int)

    @command
    def sdiffcard(self, numkeys: int, keys: Collection[Text], limit: int | None = 0) -> Request[int]:
        """The number of members of the first set that are in none of the others, counted up to `limit`."""
        return Request(["SDIFFCARD", numkeys, *keys, *named(limit=limit)], as_int)

    @command
    def sscan(
        self, key: Text, cursor: int = 0, match: Text | None = None, count: int | None = None
    ) -> Request[tuple[int, list[String]]]:
        """Some of the members, and the cursor for the next call, which is 0 at the end."""
        return Request(["SSCAN", key, cursor, *named(match=match, count=count)], as_page)
