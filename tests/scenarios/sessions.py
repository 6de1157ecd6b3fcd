"""Requests of clients with a session in a transcript, and the replies of the store (§6.3)."""

from collections.abc import Sequence
from contextlib import suppress
from typing import Final

from tfraft.core.entry import Entry, EntryKind
from tfraft.store import Store, codec
from tfraft.store.envelope import CommandEnvelope, EnvelopeError, Registration
from tfraft.store.replies import parse
from tfraft.store.sessions import Sessions

REGISTRATION: Final = Registration(time_ms=0, timeout_ms=60_000, max_sessions=10).encode()


def request_of(name: str, words: Sequence[str]) -> bytes:
    """The data of the entry for `2#1`, which is request 1 of the session that entry 2 has opened."""
    client_id, sequence_num = map(int, name.split("#"))
    return CommandEnvelope(0, codec.encode([word.encode() for word in words]), client_id, sequence_num, 0).encode()


def name_of(data: bytes) -> str:
    """`2#1` for the data of a request in a session; otherwise the visible part of the data."""
    with suppress(EnvelopeError):
        command = CommandEnvelope.decode(data)
        return f"{command.client_id}#{command.sequence_num}"
    return data.decode().partition("@")[0].rstrip()


def reply_at(index: int, committed: Sequence[Entry]) -> str:
    """The reply of the store to the request at `index`; empty if it is not in a session."""
    sessions = Sessions(Store())
    response = b""
    for place, entry in enumerate(committed[:index], 1):
        if entry.kind is EntryKind.REGISTER_CLIENT:
            sessions.register(place, entry.data)
        response = sessions.apply(entry.data).response if entry.kind is EntryKind.COMMAND else b""
    return f", the store answers {parse(response)!r}" if response else ""
