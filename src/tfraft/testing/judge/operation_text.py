"""Operations as readable text."""

from tfraft.support.sentences import shortened
from tfraft.testing.judge.history import NotRecorded, Operation, Reply, Words

_MAX_WORD_LENGTH = 60
MAX_MEMBERS = 20
"""Of a whole hash or set, a brief reply shows only this many words, and the member that matters."""


def command_text(operation: Operation) -> str:
    return "; ".join(map(_line, operation.commands))


def reply_text(operation: Operation, member: bytes | None = None) -> str:
    """The replies. If only one `member` of a hash or set matters, most of the others are left out."""
    if not operation.has_returned:
        return "unknown"
    texts = []
    for words, reply in zip(operation.commands, operation.replies, strict=False):
        if member is not None and isinstance(reply, tuple):
            texts.append(_brief_reply(reply, member, words_per_member=2 if words[0] == b"HGETALL" else 1))
        else:
            texts.append(format_reply(reply))
    return "; ".join(texts) or "done"


def _brief_reply(reply: Words, member: bytes, words_per_member: int) -> str:
    shown = list(reply[:MAX_MEMBERS])
    for start in range(MAX_MEMBERS, len(reply), words_per_member):
        if reply[start] == member:
            shown += reply[start : start + words_per_member]
    if len(shown) == len(reply):
        return format_reply(reply)
    return f"({' '.join(map(format_reply, shown))} and {(len(reply) - len(shown)) // words_per_member:,} more)"


def format_reply(reply: Reply) -> str:
    match reply:
        case None:
            return "nil"
        case NotRecorded():
            return "done"
        case tuple():
            return f"({' '.join(map(format_reply, reply))})"
        case b"OK":
            return "OK"
        case bytes():
            return f'"{_shortened(reply)}"'
        case _:
            return str(int(reply))


def _line(words: Words) -> str:
    return " ".join(_shortened(word) or '""' for word in words)


def _shortened(word: bytes) -> str:
    return shortened(word.decode(errors="backslashreplace"), _MAX_WORD_LENGTH)
