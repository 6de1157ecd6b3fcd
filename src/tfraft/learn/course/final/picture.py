"""Makes messages and log entries of a student's own design readable, for the dashboard and for explanations."""

import re
from collections.abc import Iterator
from enum import Enum
from itertools import islice
from typing import Any, Final

import msgspec

from tfraft.learn.course.final.program import NodeTurn, ShownLog
from tfraft.learn.course.final.values import json_of
from tfraft.learn.course.server import CANDIDATE, FOLLOWER, LEADER, Entry, OwnMessage, Server
from tfraft.support.sentences import shortened

WORDS: Final = {"GET": 2, "SET": 3, "APPEND": 3}
"""The commands, with their numbers of words."""
NO_OP: Final = "no-op"
_TYPE_KEYS: Final = ("type", "kind", "msg_type", "message_type", "messagetype", "rpc", "op", "tag", "method", "t")
"""The keys under which students usually put the type of a message, in the order of preference."""
_MAX_DEPTH: Final = 6
_MAX_ITEMS: Final = 20


class MessageLabels:
    """Labels the messages of a cluster.

    A message is routine if it differs only in numbers from the previous message on the same link."""

    def __init__(self) -> None:
        self._last: dict[str, dict[str, tuple[int, str]]] = {}

    def on_turn(self, source: str, turn: NodeTurn) -> None:
        """Call this before the messages of a turn are labelled."""
        if any(kind == "save" for kind, _, _ in turn.effects):
            self._last.pop(source, None)

    def labelled(self, source: str, target: str, term: int, message: Any) -> OwnMessage:
        """The type and the fields of a message."""
        kind, shown = _type_and_fields(message)
        form = term, re.sub(r"\d+", "", f"{kind}{shown}")
        last = self._last.setdefault(source, {})
        is_routine = last.get(target) == form
        last[target] = form
        return OwnMessage(term, kind[:30], shown, is_routine)


def _type_and_fields(message: Any) -> tuple[str, dict[str, Any]]:
    value = _plain(message)
    if isinstance(value, str):
        value = _decoded(value.encode(), value)
    if type(message).__module__ not in ("builtins", "msgspec") and not isinstance(message, dict | Enum):
        own_name = type(message).__name__
    else:
        own_name = "message"
    match value:
        case dict():
            keys = {key.lower(): key for key, item in value.items() if isinstance(item, str)}
            if key := next((keys[name] for name in _TYPE_KEYS if name in keys), None):
                return value.pop(key), value
            if own_name == "message" and len(value) == 1:  # Such as {"Vote": {"term": 1}}.
                [(kind, inner)] = value.items()
                if isinstance(inner, dict):
                    return kind, inner
            return own_name, value
        case [str(kind), dict(inner)]:
            return kind, inner
        case [str(kind), *rest]:
            return kind, {"values": rest}
        case _:
            return own_name, {"value": value}


def _plain(value: Any) -> Any:
    """The value as plain JSON types, with long strings and lists shortened."""
    return _decoded(json_of(value), "…")


def _decoded(data: bytes, default: str) -> Any:
    try:
        return _pruned(msgspec.json.decode(data), _MAX_DEPTH)
    except msgspec.DecodeError, UnicodeError, RecursionError:
        return default


def _pruned(value: Any, depth: int) -> Any:
    if not isinstance(value, dict | list):
        return value[:2000] if isinstance(value, str) else value
    if not depth:
        return "…"
    if isinstance(value, dict):
        return {key: _pruned(item, depth - 1) for key, item in islice(value.items(), _MAX_ITEMS)}
    items = [_pruned(item, depth - 1) for item in value[:_MAX_ITEMS]]
    if len(value) > _MAX_ITEMS:
        items.append("…")
    return items


def message_text(message: OwnMessage) -> str:
    """Such as `Vote term=1 granted=true`."""
    max_chars = 40 if len(message.fields) > 1 else 80
    texts = {name: msgspec.json.encode(value).decode() for name, value in message.fields.items()}
    pairs = (f"{name}={shortened(text, max_chars)}" for name, text in texts.items())
    return " ".join((message.kind, *pairs))


def entry_text(entry: Any) -> str:
    """The command in an entry, wherever it is; "no-op" if there is no text in it."""
    texts = list(_texts_in(_plain(entry)))
    for position, text in enumerate(texts):
        if text in WORDS:
            return shortened(" ".join(texts[position : position + WORDS[text]]), 60)
    return shortened(" ".join(texts), 60) or NO_OP


def _texts_in(value: Any) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, dict | list):
        for item in value.values() if isinstance(value, dict) else value:
            yield from _texts_in(item)


def show(server: Server, turn: NodeTurn) -> tuple[str, str] | None:
    """Update `server` to the state after a turn.

    Returns the name of an action and a sentence if the role, the term or a leader's commit index has changed."""
    role_before = server.role
    term_before = server.current_term
    commit_index_before = server.commit_index
    role = _standard_role(turn.role)
    server.role = role
    server.current_term = turn.term
    if "votes" not in server.unknown:
        server.unknown = "leader", "votes", "log"
    if (shown := turn.shown) is not None:
        server.unknown = "leader", "votes"
        _show_log(server, shown)
    if role != role_before or turn.term != term_before:
        action = {LEADER: "BecomeLeader", CANDIDATE: "Timeout"}.get(role, "UpdateTerm")
        return action, f"{server.server_id} is a {role} in term {turn.term}"
    if role == LEADER and server.commit_index > commit_index_before:
        return "AdvanceCommitIndex", f"{server.server_id} commits entry {server.commit_index}"
    return None


def _standard_role(role: str) -> str:
    if role in (LEADER, CANDIDATE):
        return role
    return "pre-candidate" if "pre" in role else FOLLOWER


def _show_log(server: Server, shown: ShownLog) -> None:
    """Update the log of a server. Only entries from the first changed term on get a new text."""
    discarded = shown.snapshot_index - server.base_index
    server.base_index = shown.snapshot_index
    if discarded >= 0:
        del server.log[:discarded]
    else:
        server.log.clear()
    same = 0
    for entry, term in zip(server.log, shown.terms, strict=False):
        if entry.term != term:
            break
        same += 1
    changed = zip(shown.terms[same:], shown.entries[same:], strict=False)
    server.log[same:] = [Entry(term, entry_text(entry)) for term, entry in changed]
    server.commit_index = shown.commit_index
