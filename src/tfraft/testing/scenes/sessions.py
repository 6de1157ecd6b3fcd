"""Requests of clients with a session in a scene, and the replies of the store (§6.3)."""

from collections.abc import Sequence
from contextlib import suppress
from typing import Final

from tfraft.core.entry import Entry, EntryKind
from tfraft.store import Store, codec
from tfraft.store.envelope import CommandEnvelope, EnvelopeError, Registration
from tfraft.store.replies import parse
from tfraft.store.session import OutcomeKind
from tfraft.store.sessions import Sessions

STORE_ANSWERS: Final = ", the store answers "


def registration(time_ms: int) -> bytes:
    """The data of an entry that opens a session. Times must differ: the judge knows requests by their data."""
    return Registration(time_ms=time_ms, timeout_ms=86_400_000, max_sessions=1000).encode()


def request_of(session: int, number: int, words: Sequence[str], time_ms: int) -> bytes:
    """The data of the entry for a command of the store."""
    return CommandEnvelope(time_ms, codec.encode([word.encode() for word in words]), session, number, 0).encode()


def name_of(data: bytes) -> str:
    """`2#1` for the data of a request in a session; otherwise the visible part of the data."""
    with suppress(EnvelopeError):
        command = CommandEnvelope.decode(data)
        return f"{command.client_id}#{command.sequence_num}"
    return data.decode(errors="replace").partition("@")[0].rstrip()


def reply_at(index: int, committed: Sequence[Entry]) -> str:
    """What the store answers to the request at `index`; empty if it is not in a session."""
    if committed[index - 1].kind is not EntryKind.COMMAND or "#" not in name_of(committed[index - 1].data):
        return ""
    sessions = Sessions(Store())
    outcome = None
    for place, entry in enumerate(committed[:index], 1):
        if entry.kind is EntryKind.REGISTER_CLIENT:
            sessions.register(place, entry.data)
        elif entry.kind is EntryKind.COMMAND:
            outcome = sessions.apply(entry.data)
    if outcome is None or outcome.kind is not OutcomeKind.DONE:
        return ", but the store refuses it: there is no such session"
    return f"{STORE_ANSWERS}{parse(outcome.response)!r}"
