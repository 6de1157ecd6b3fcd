"""The format of a save in the body of a log record; no I/O.

    body   term (8 bytes) · first_index (8) · length of the vote (4, signed) · length of the base (4, signed) ·
           vote · base · entries, if first_index is above 0

A save is one atomic update of term, vote and entries (`core/effects.py`). A dot separates consecutive fields. A length
of -1 means None. Numbers are little-endian. Entries have the format of `network/wire/entries.py`.
"""

from collections.abc import Callable, Iterator
from struct import Struct
from struct import error as StructError
from typing import Final

from tfraft.adapters.network.wire.entries import MalformedMessage, columns, unpack_entries
from tfraft.adapters.state.base_json import decode_base, encode_base
from tfraft.core.effects import Save
from tfraft.core.entry import NO_ENTRIES, Entries, EntryKind
from tfraft.errors import TfRaftError

_HEADER = Struct("<QQii")
_ONE_COMMAND: Final = bytes([EntryKind.COMMAND])

Decode = Callable[[list[bytes]], Iterator[tuple[int, Save]]]
"""Decodes record bodies in order. Yields each save with the number of bodies that were joined into it. Raises
`MalformedSave`."""


class MalformedSave(TfRaftError):
    """The bytes are not a save of this version; the message gives the reason."""


def encode_save(save: Save) -> bytes:
    """Encode `save`, in linear time."""
    vote = b"" if save.voted_for is None else save.voted_for.encode()
    base = b"" if save.base is None else encode_base(save.base)
    vote_length = -1 if save.voted_for is None else len(vote)
    base_length = -1 if save.base is None else len(base)
    header = _HEADER.pack(save.current_term, save.first_index, vote_length, base_length)
    entries = columns(save.entries) if save.first_index else ()
    return b"".join((header, vote, base, *entries))


def decode_save(body: bytes) -> Save:
    """The inverse of `encode_save`. Raises `MalformedSave`, and nothing else, for any other bytes."""
    try:
        term, first_index, vote_length, base_length = _HEADER.unpack_from(body)
        end = _HEADER.size
        voted_for = None
        base = None
        if vote_length >= 0:
            end += vote_length
            voted_for = body[_HEADER.size : end].decode()
        if base_length >= 0:
            end += base_length
            base = decode_base(body[end - base_length : end])
        entries = unpack_entries(body, end) if first_index else NO_ENTRIES
    except (StructError, MalformedMessage, ValueError) as error:
        raise MalformedSave(f"invalid save: {error}") from error
    if not first_index and end != len(body):
        raise MalformedSave(f"invalid save: {len(body) - end} bytes after its end")
    return Save(term, voted_for, first_index, entries, base)


def decode_each(bodies: list[bytes]) -> Iterator[tuple[int, Save]]:
    """One save per body."""
    for body in bodies:
        yield 1, decode_save(body)


def decode_joined(bodies: list[bytes]) -> Iterator[tuple[int, Save]]:
    """Like `decode_each`, but consecutive saves that append one command each are joined into one with the same effect.

    A client that waits for each answer causes millions of such saves, and decoding them one by one takes ten times as
    long."""
    start = 0
    while start < len(bodies):
        count = 1
        save = decode_save(bodies[start])
        if save.base is None and save.entries.kinds == _ONE_COMMAND:
            save = _join(save, bodies, start)
            count = len(save.entries)
        yield count, save
        start += count


def _join(save: Save, bodies: list[bytes], start: int) -> Save:
    """Join `save`, decoded from `bodies[start]`, with the following saves that differ only in index and data."""
    data = list(save.entries.data)
    data_at = len(bodies[start]) - len(data[0])
    # The bytes before the data: term (8), first index (8), a part that must be the same, length of the data (4).
    unpack = Struct(f"<8sQ{data_at - 20}sI").unpack_from
    term, first_index, rest, _ = unpack(bodies[start])
    for position in range(start + 1, len(bodies)):
        body = bodies[position]
        expected = term, first_index + len(data), rest, len(body) - data_at
        if len(body) < data_at or unpack(body) != expected:
            break
        data.append(body[data_at:])
    entries = Entries(save.entries.terms * len(data), _ONE_COMMAND * len(data), data)
    return Save(save.current_term, save.voted_for, first_index, entries)
