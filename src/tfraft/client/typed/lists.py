"""Typed methods for lists; names and order of arguments are those of redis-py."""

from typing import Any

from tfraft.client.conversion import Text, Word
from tfraft.client.request import Request, command
from tfraft.client.typed.options import named
from tfraft.client.typed.return_types import as_done, as_int, as_int_or_none, as_ints, as_it_is, as_value, as_values


class ListCommands[String = Any]:
    """Commands for keys that hold a list. Indexes start at 0; negative ones count from the end."""

    @command
    def lpush(self, key: Text, *members: Word, once: Text | None = None) -> Request[int]:
        """Add items at the beginning, one after another; returns the new length."""
        return Request(["LPUSH", key, *members], as_int, once)

    @command
    def rpush(self, key: Text, *members: Word, once: Text | None = None) -> Request[int]:
        """Add items at the end; returns the new length."""
        return Request(["RPUSH", key, *members], as_int, once)

    @command
    def lpushx(self, key: Text, *members: Word, once: Text | None = None) -> Request[int]:
        """Like `lpush`, but only if the list exists; otherwise returns 0."""
        return Request(["LPUSHX", key, *members], as_int, once)

    @command
    def rpushx(self, key: Text, *members: Word, once: Text | None = None) -> Request[int]:
        """Like `rpush`, but only if the list exists; otherwise returns 0."""
        return Request(["RPUSHX", key, *members], as_int, once)

    @command
    def lpop(self, key: Text, count: int | None = None, *, once: Text | None = None) -> Request[Any]:
        """Remove and return the first item, or None. With `count`, a list of up to that many."""
        return _pop("LPOP", key, count, once)

    @command
    def rpop(self, key: Text, count: int | None = None, *, once: Text | None = None) -> Request[Any]:
        """Remove and return the last item, or None. With `count`, a list of up to that many."""
        return _pop("RPOP", key, count, once)

    @command
    def llen(self, key: Text) -> Request[int]:
        """The length of the list."""
        return Request(["LLEN", key], as_int)

    @command
    def lrange(self, key: Text, start: int, end: int) -> Request[list[String]]:
        """The items from `start` to `end`, including both."""
        return Request(["LRANGE", key, start, end], as_values)

    @command
    def lindex(self, key: Text, index: int) -> Request[String | None]:
        """The item at `index`, or None."""
        return Request(["LINDEX", key, index], as_value)

    @command
    def lset(self, key: Text, index: int, member: Word, *, once: Text | None = None) -> Request[bool]:
        """Replace the item at `index`, which must exist."""
        return Request(["LSET", key, index, member], as_done, once)

    @command
    def linsert(self, key: Text, where: str, refvalue: Word, member: Word, *, once: Text | None = None) -> Request[int]:
        """Add an item BEFORE or AFTER the first `refvalue`; returns the new length, or -1 if there is none."""
        return Request(["LINSERT", key, where, refvalue, member], as_int, once)

    @command
    def lrem(self, key: Text, count: int, member: Word, *, once: Text | None = None) -> Request[int]:
        """Remove up to `count` items that equal `member`, from the end if it is negative, all if it is 0; returns how
        many were removed."""
        return Request(["LREM", key, count, member], as_int, once)

    @command
    def ltrim(self, key: Text, start: int, end: int, *, once: Text | None = None) -> Request[bool]:
        """Keep only the items from `start` to `end`, including both."""
        return Request(["LTRIM", key, start, end], as_done, once)

    @command
    def lpos(
        self,
        key: Text,
        member: Word,
        rank: int | None = None,
        count: int | None = None,
        maxlen: int | None = None,
    ) -> Request[Any]:
        """The index of the first item that equals `member`, or None. With `count`, a list of up to that many."""
        words = ["LPOS", key, member, *named(rank=rank, count=count, maxlen=maxlen)]
        return Request(words, as_int_or_none) if count is None else Request(words, as_ints)

    @command
    def lmove(
        self, first_list: Text, second_list: Text, src: str = "LEFT", dest: str = "RIGHT", *, once: Text | None = None
    ) -> Request[String | None]:
        """Move an item from one end of a list to one end of another; returns it, or None."""
        return Request(["LMOVE", first_list, second_list, src, dest], as_value, once)

    @command
    def rpoplpush(self, source: Text, destination: Text, *, once: Text | None = None) -> Request[String | None]:
        """Move the last item of a list to the beginning of another; returns it, or None."""
        return Request(["RPOPLPUSH", source, destination], as_value, once)

    @command
    def lmpop(
        self, num_keys: int, *args: Text, direction: str, count: int | None = 1, once: Text | None = None
    ) -> Request[list[Any] | None]:
        """Remove up to `count` items from the LEFT or RIGHT end of the first list that exists; returns its key and the
        items, or None."""
        return Request(["LMPOP", num_keys, *args, direction, *named(count=count)], as_it_is, once)


def _pop(name: str, key: Text, count: int | None, once: Text | None) -> Request[Any]:
    if count is None:
        return Request([name, key], as_value, once)
    return Request([name, key, count], lambda value: None if value is None else as_values(value), once)
