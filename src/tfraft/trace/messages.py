"""The representation of messages in a trace: their fields without the data, and an id."""

from dataclasses import fields
from typing import Any, Final
from zlib import crc32

from tfraft.core.base import Snapshot
from tfraft.core.configuration import ServerId
from tfraft.core.early_replies import is_early
from tfraft.core.entry import Entries
from tfraft.core.message_fields import MESSAGE_FIELDS
from tfraft.core.messages import AppendEntries, AppendEntriesReply, Message
from tfraft.trace.step import TracedMessage

_OMITTED: Final = {"term", "data", "candidate_address", "leader_address"}
_FIELDS: Final = {
    kind: [(field.name, field.default) for field in fields(kind) if field.name not in _OMITTED]
    for kind in MESSAGE_FIELDS
}
"""The fields to show for each type of message, with their defaults. Fields with the default value are omitted."""


def traced_message(message: Message, source: ServerId, target: ServerId) -> TracedMessage:
    """The representation of `message` on its way from `source` to `target`.

    Its id is a checksum of the contents, so it need not be sent with the message. Identical copies have the same id."""
    shown = {}
    for name, default in _FIELDS[type(message)]:
        value = getattr(message, name)
        if value != default:
            shown[name] = _plain(value)
    if isinstance(message, AppendEntriesReply) and is_early(message):
        del shown["success"]  # It is no refusal.
    kind = type(message).__name__
    term = getattr(message, "term", 0)  # A kind that a learner has added may have none.
    checksum = crc32(repr((kind, source, target, term, shown)).encode())
    return TracedMessage(id=checksum, from_=source, to=target, kind=kind, term=term, fields=shown)


def is_heartbeat(message: Message) -> bool:
    """Whether `message` is a heartbeat or a successful reply to one. These are exchanged constantly."""
    match message:
        case AppendEntries():
            return not message.entries
        case AppendEntriesReply():
            return is_early(message) or (message.success and message.match_index == message.prev_log_index)
        case _:
            return False


def _plain(value: object) -> Any:
    match value:
        case Entries():
            return {"count": len(value), "terms": sorted(set(value.terms)), "bytes": sum(map(len, value.data))}
        case Snapshot(base, size_bytes):
            return {"last_index": base.index, "last_term": base.term, "bytes": size_bytes}
        case bytes():
            return {"bytes": len(value)}
        case _:
            return value
