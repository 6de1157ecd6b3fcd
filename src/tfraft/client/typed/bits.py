"""Typed methods for bits in strings; names and order of arguments are those of redis-py."""

from collections.abc import Callable, Iterable
from typing import Any, Final, Self

from tfraft.client.conversion import Text, Word
from tfraft.client.request import Request, command
from tfraft.client.typed.return_types import as_int, as_it_is

_WRAP: Final = "WRAP"


class BitCommands:
    """Commands that treat a string as an array of bits."""

    send: Callable[[Request[Any]], Any]

    @command
    def getbit(self, key: Text, offset: int) -> Request[int]:
        """The bit at `offset`; 0 after the end of the string."""
        return Request(["GETBIT", key, offset], as_int)

    @command
    def setbit(self, key: Text, offset: int, value: int, *, once: Text | None = None) -> Request[int]:
        """Set the bit at `offset`; returns its previous value."""
        return Request(["SETBIT", key, offset, int(value)], as_int, once)

    @command
    def bitcount(
        self, key: Text, start: int | None = None, end: int | None = None, mode: str | None = None
    ) -> Request[int]:
        """The number of bits that are 1, in the whole string or in a range of bytes, or of bits with the mode BIT."""
        return Request(["BITCOUNT", key, *_given(start, end, mode)], as_int)

    @command
    def bitpos(
        self, key: Text, bit: int, start: int | None = None, end: int | None = None, mode: str | None = None
    ) -> Request[int]:
        """The position of the first bit equal to `bit`; -1 if there is none."""
        return Request(["BITPOS", key, bit, *_given(start, end, mode)], as_int)

    @command
    def bitop(self, operation: str, dest: Text, *keys: Text, once: Text | None = None) -> Request[int]:
        """Combine strings by AND, OR, XOR or NOT, and store the result; returns its length."""
        return Request(["BITOP", operation, dest, *keys], as_int, once)

    @command
    def bitfield_ro(
        self, key: Text, encoding: str, offset: int | str, items: Iterable[tuple[str, int | str]] | None = None
    ) -> Request[list[int]]:
        """Read integers from a string: the one with this encoding at this offset, then those in `items`."""
        words: list[Word] = ["BITFIELD_RO", key, "GET", encoding, offset]
        for item in items or ():
            words += ["GET", *item]
        return Request(words, as_it_is)

    def bitfield(self, key: Text, default_overflow: str | None = None) -> BitField:
        """Collects operations on integers in a string, which are then executed atomically."""
        return BitField(self.send, key, default_overflow or _WRAP)


class BitField:
    """A BITFIELD: client.bitfield("k").incrby("u8", 0, 1).get("u8", 8).execute()"""

    def __init__(self, send: Callable[[Request[Any]], Any], key: Text, default_overflow: str) -> None:
        self._send = send
        self._key = key
        self._default_overflow = default_overflow
        self.reset()

    def reset(self) -> None:
        """Remove all operations."""
        self._operations: list[Word] = []
        self._overflow = _WRAP
        self.overflow(self._default_overflow)

    def overflow(self, overflow: str) -> Self:
        """Set the overflow behaviour for the following increments: WRAP, SAT or FAIL."""
        if overflow.upper() != self._overflow:
            self._overflow = overflow.upper()
            self._operations += ["OVERFLOW", self._overflow]
        return self

    def get(self, fmt: str, offset: int | str) -> Self:
        """Read the integer with this format, such as u8, at this offset, such as 8 or #1."""
        self._operations += ["GET", fmt, offset]
        return self

    def set(self, fmt: str, offset: int | str, value: int) -> Self:
        """Set an integer; the result is its previous value."""
        self._operations += ["SET", fmt, offset, value]
        return self

    def incrby(self, fmt: str, offset: int | str, increment: int, overflow: str | None = None) -> Self:
        """Add to an integer; the result is the sum."""
        if overflow is not None:
            self.overflow(overflow)
        self._operations += ["INCRBY", fmt, offset, increment]
        return self

    def execute(self) -> Any:
        """Execute the operations. Returns the list of results; must be awaited with an asynchronous client."""
        words = ["BITFIELD", self._key, *self._operations]
        self.reset()
        return self._send(Request(words, as_it_is))


def _given(*words: Word | None) -> list[Word]:
    return [word for word in words if word is not None]
