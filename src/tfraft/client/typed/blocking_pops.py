"""Typed methods for the commands that wait for an item; names and order of arguments are those of redis-py."""

from collections.abc import Collection
from typing import Any

from tfraft.client.conversion import Several, Text, each_of
from tfraft.client.request import Request, command
from tfraft.client.typed.options import flags, named
from tfraft.client.typed.return_types import as_it_is, as_value


class BlockingPopCommands[String = Any]:
    """Each waits for up to `timeout` seconds, or forever with 0, and then returns None. In pipelines and transactions
    they do not wait."""

    @command
    def blpop(self, keys: Several, timeout: float | None = 0) -> Request[tuple[String, String] | None]:
        """Remove the first item of the first list that exists, or wait for one; returns the key and the item."""
        return Request(["BLPOP", *each_of(keys), timeout or 0], _as_tuple)

    @command
    def brpop(self, keys: Several, timeout: float | None = 0) -> Request[tuple[String, String] | None]:
        """Like `blpop`, for the last item."""
        return Request(["BRPOP", *each_of(keys), timeout or 0], _as_tuple)

    @command
    def blmove(
        self, first_list: Text, second_list: Text, timeout: float, src: str = "LEFT", dest: str = "RIGHT"
    ) -> Request[String | None]:
        """Like `lmove`, but waits for an item."""
        return Request(["BLMOVE", first_list, second_list, src, dest, timeout], as_value)

    @command
    def brpoplpush(self, source: Text, destination: Text, timeout: float | None = 0) -> Request[String | None]:
        """Like `rpoplpush`, but waits for an item."""
        return Request(["BRPOPLPUSH", source, destination, timeout or 0], as_value)

    @command
    def blmpop(
        self, timeout: float, numkeys: int, *args: Text, direction: str, count: int | None = 1
    ) -> Request[list[Any] | None]:
        """Like `lmpop`, but waits for an item."""
        return Request(["BLMPOP", timeout, numkeys, *args, direction, *named(count=count)], as_it_is)

    @command
    def bzpopmin(self, keys: Several, timeout: float = 0) -> Request[tuple[String, String, float] | None]:
        """Remove the member with the lowest score from the first sorted set that exists, or wait for one; returns the
        key, the member and its score."""
        return Request(["BZPOPMIN", *each_of(keys), timeout], _as_tuple)

    @command
    def bzpopmax(self, keys: Several, timeout: float = 0) -> Request[tuple[String, String, float] | None]:
        """Like `bzpopmin`, for the highest score."""
        return Request(["BZPOPMAX", *each_of(keys), timeout], _as_tuple)

    @command
    def bzmpop(
        self,
        timeout: float,
        numkeys: int,
        keys: Collection[Text],
        min: bool = False,
        max: bool = False,
        count: int | None = 1,
    ) -> Request[list[Any] | None]:
        """Like `zmpop`, but waits for a member."""
        return Request(["BZMPOP", timeout, numkeys, *keys, *flags(min=min, max=max), *named(count=count)], as_it_is)


def _as_tuple(value: Any) -> Any:
    return None if value is None else tuple(value)
