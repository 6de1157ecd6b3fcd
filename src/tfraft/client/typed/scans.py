"""Iterators over scans, with redis-py's names: for key in client.scan_iter("user:*")."""

from collections.abc import AsyncIterator, Iterator
from typing import Any

from tfraft.client.conversion import Text
from tfraft.client.request import Awaiting, Blocking, String
from tfraft.client.typed.commands import Commands
from tfraft.client.typed.sorted_sets import Convert


class BlockingScans(Commands[String], Blocking):
    """Scans as iterators. Items that exist during the whole scan are found at least once."""

    def scan_iter(
        self, match: Text | None = None, count: int | None = None, _type: Text | None = None
    ) -> Iterator[String]:
        """All keys that match."""
        cursor = None
        while cursor != 0:
            cursor, found = self.scan(cursor or 0, match, count, _type)
            yield from found

    def sscan_iter(self, name: Text, match: Text | None = None, count: int | None = None) -> Iterator[String]:
        """All members of a set that match."""
        cursor = None
        while cursor != 0:
            cursor, found = self.sscan(name, cursor or 0, match, count)
            yield from found

    def hscan_iter(
        self, name: Text, match: Text | None = None, count: int | None = None, no_values: bool | None = None
    ) -> Iterator[Any]:
        """All fields of a hash that match, as (name, value), or only as names with `no_values`."""
        cursor = None
        while cursor != 0:
            cursor, found = self.hscan(name, cursor or 0, match, count, no_values)
            yield from found if no_values else found.items()

    def zscan_iter(
        self, name: Text, match: Text | None = None, count: int | None = None, score_cast_func: Convert = float
    ) -> Iterator[tuple[String, Any]]:
        """All members of a sorted set that match, as (member, score)."""
        cursor = None
        while cursor != 0:
            cursor, found = self.zscan(name, cursor or 0, match, count, score_cast_func)
            yield from found


class AwaitedScans(Commands[String], Awaiting):
    """Scans as asynchronous iterators."""

    async def scan_iter(
        self, match: Text | None = None, count: int | None = None, _type: Text | None = None
    ) -> AsyncIterator[String]:
        """All keys that match."""
        cursor = None
        while cursor != 0:
            cursor, found = await self.scan(cursor or 0, match, count, _type)
            for key in found:
                yield key

    async def sscan_iter(
        self, name: Text, match: Text | None = None, count: int | None = None
    ) -> AsyncIterator[String]:
        """All members of a set that match."""
        cursor = None
        while cursor != 0:
            cursor, found = await self.sscan(name, cursor or 0, match, count)
            for member in found:
                yield member

    async def hscan_iter(
        self, name: Text, match: Text | None = None, count: int | None = None, no_values: bool | None = None
    ) -> AsyncIterator[Any]:
        """All fields of a hash that match, as (name, value), or only as names with `no_values`."""
        cursor = None
        while cursor != 0:
            cursor, found = await self.hscan(name, cursor or 0, match, count, no_values)
            for field in found if no_values else found.items():
                yield field

    async def zscan_iter(
        self, name: Text, match: Text | None = None, count: int | None = None, score_cast_func: Convert = float
    ) -> AsyncIterator[tuple[String, Any]]:
        """All members of a sorted set that match, as (member, score)."""
        cursor = None
        while cursor != 0:
            cursor, found = await self.zscan(name, cursor or 0, match, count, score_cast_func)
            for pair in found:
                yield pair
