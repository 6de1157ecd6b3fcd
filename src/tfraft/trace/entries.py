"""Short descriptions of log entries, for displaying a whole log."""

import json
import re
from contextlib import suppress
from typing import Final

from tfraft.core.configuration import Configuration
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.errors import CommandError
from tfraft.store import codec
from tfraft.store.envelope import CommandEnvelope, EnvelopeError
from tfraft.store.transactions import split_commands
from tfraft.support.sentences import shortened

LONGEST_TEXT: Final = 60
MAX_TEXTS: Final = 5
LOG_TIME_ADVANCES: Final = "log time advances"
"""The description of an empty command (see `node/log_time.py`)."""
_MAX_WRITES: Final = 20
"""The maximum number of writes that are shown for a script. More would not fit into any description."""
_SHA: Final = re.compile(rb"[0-9a-f]{40}")


def texts_of(entries: Entries) -> list[str]:
    """A short description of each entry. If there are more than `MAX_TEXTS`, all but the last ones are empty.

    Otherwise, a busy node would spend more time on unreadable amounts of text than on serving requests."""
    left_out = max(len(entries) - MAX_TEXTS, 0)
    return [""] * left_out + [text_of(entry) for entry in entries.skip(left_out)]


def text_of(entry: Entry) -> str:
    """A short description of an entry, as stored in the log of a node."""
    data = entry.data
    if entry.kind is EntryKind.COMMAND:
        with suppress(EnvelopeError):
            data = CommandEnvelope.decode(data).command
    return describe_entry(entry.kind, data)


def describe_entry(kind: EntryKind, data: bytes, longest: int = LONGEST_TEXT) -> str:
    """A description such as `SET greeting "hello world"` for commands of the store, or the kind of entry.

    `data` is the client's command, without the envelope that the node adds."""
    match kind:
        case EntryKind.COMMAND:
            text = _command(data, longest)
        case EntryKind.NO_OP | EntryKind.VERSION:
            text = "no-op"
        case EntryKind.CONFIGURATION:
            text = f"configuration: {' '.join(Configuration.decode(data).ids)}"
        case _:
            text = "a client's session"
    return shortened(text, longest)


def _command(data: bytes, longest: int) -> str:
    """The words of a command; if several commands share the entry, those of the first one."""
    if not data:
        return LOG_TIME_ADVANCES
    first, *others = split_commands(data)
    if not others:
        return _words(first, longest)
    more = f" and {len(others)} more"
    return shortened(_words(first, longest), longest - len(more)) + more


def _words(command: bytes, longest: int) -> str:
    """The words of a command, as many as fit.

    A command of a state machine other than the store has an unknown format, and is shown as text or by its size."""
    try:
        words = words_to_show(codec.decode(command))
    except CommandError:
        if command.isascii() and command.decode().isprintable():
            return command.decode()
        return f"{len(command)} bytes"
    text = _word(words[0][:longest])
    for word in words[1:]:
        if len(text) > longest:
            break
        text += f" {_word(word[:longest])}"
    return text


def words_to_show(words: list[bytes]) -> list[bytes]:
    """The words of a command to show. The effects of a script or a method become its name and its first writes."""
    if words[0] != b"TF.EFFECTS" or len(words) < 4:
        return words
    shown = [b"script" if _SHA.fullmatch(words[1]) else words[1], b"writes"]
    try:
        # The words are: TF.EFFECTS, the name of the script, its reply, a checksum, and then the encoded writes.
        writes = [write for write in map(codec.decode, words[4:][:_MAX_WRITES]) if write[0] != b"TF.KEEP"]
    except CommandError:  # They are compressed.
        writes = [[b"much"]]
    if not writes:
        return [*shown, b"nothing"]
    shown += writes[0]
    for write in writes[1:]:
        shown += [b"and", *write]
    return shown


def _word(data: bytes) -> str:
    """A word, in quotes if necessary to separate it from its neighbours."""
    text = data.decode(errors="backslashreplace")
    is_plain = bool(text) and text.isprintable() and set(text).isdisjoint(" \"'")
    return text if is_plain else json.dumps(text, ensure_ascii=False)
