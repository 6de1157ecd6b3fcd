"""Packs a long list of commands into one word (argument) of TF.EFFECTS: encoded by `codec.py`, and compressed with
zlib.

A word can grow a thousandfold when it is decompressed. A fixed limit on that size could reject valid old entries, since
the maximum size of a script's effects is a setting. Instead, a long list is read in pieces, so that only one of its
commands is in memory at a time.
"""

import zlib
from collections.abc import Iterator
from typing import Final

from tfraft.errors import CommandError
from tfraft.store import codec

FIRST_BYTE: Final = b"\x78"
"""The first byte of the format of zlib, and of no command."""
AT_ONCE_BYTES: Final = 16 * 1024 * 1024
"""Lists up to this size are decompressed in one piece."""

_PIECE_BYTES: Final = 256 * 1024
_SHORT_LISTS: Final = range(0x90, 0xA0)
"""The first bytes of lists with 0 to 15 items in MessagePack."""
_LIST_LENGTH_BYTES: Final = {0xDC: 2, 0xDD: 4}
_WORD_LENGTH_BYTES: Final = {0xC4: 1, 0xC5: 2, 0xC6: 4}
"""For arrays and for binary strings in MessagePack: the size of the length field, by the first byte."""


def compress(commands: list[bytes]) -> bytes:
    """The word for these encoded commands."""
    return zlib.compress(codec.encode(commands), level=1)


def decompress_short(word: bytes) -> list[bytes] | None:
    """The encoded commands; None if they are too long to be read at once. Raises CommandError or zlib.error."""
    stream = zlib.decompressobj()
    data = stream.decompress(word, AT_ONCE_BYTES)
    return codec.decode(data) if stream.eof else None


def commands_in(word: bytes) -> Iterator[list[bytes]]:
    """The words of each command. Raises CommandError or zlib.error as soon as it finds something else."""
    reader = _Reader(word)
    for _ in range(reader.list_length()):
        yield codec.decode(reader.take(reader.word_length()))
    reader.check_end()


class _Reader:
    def __init__(self, word: bytes) -> None:
        self._stream = zlib.decompressobj()
        self._pieces = (word[start : start + _PIECE_BYTES] for start in range(0, len(word), _PIECE_BYTES))
        self._buffer = bytearray()

    def take(self, count: int) -> bytes:
        while len(self._buffer) < count:
            if not self._fill():
                raise CommandError("the commands are incomplete")
        taken = bytes(self._buffer[:count])
        del self._buffer[:count]
        return taken

    def list_length(self) -> int:
        first = self.take(1)[0]
        length = first - _SHORT_LISTS.start if first in _SHORT_LISTS else self._length(_LIST_LENGTH_BYTES, first)
        if not length:
            raise CommandError("a list is empty")
        return length

    def word_length(self) -> int:
        return self._length(_WORD_LENGTH_BYTES, self.take(1)[0])

    def check_end(self) -> None:
        while not self._buffer and self._fill():
            pass
        if self._buffer or not self._stream.eof:
            raise CommandError("the commands have no proper end")

    def _length(self, sizes: dict[int, int], first: int) -> int:
        if first not in sizes:
            raise CommandError("the bytes are not a command")
        return int.from_bytes(self.take(sizes[first]))

    def _fill(self) -> bool:
        """Decompress a piece. Returns whether there may be more."""
        if self._stream.eof:
            return False
        given = self._stream.unconsumed_tail or next(self._pieces, b"")
        piece = self._stream.decompress(given, _PIECE_BYTES)
        self._buffer += piece
        return bool(given or piece)
