"""Operations as readable text."""

from tfraft.testing.judge.history import NotRecorded, Operation, Reply, Words

_MAX_WORD_LENGTH = 60
MAX_MEMBERS = 20
"""Of a whole hash or set, a brief reply shows only this many words."""


def command_text(operation: Operation) -> str:
    return "; ".join(map(_line, operation.commands))


def reply_text(operation: Operation, brief: bool = False) -> str:
    if not operation.has_returned:
        return "unknown"
    return "; ".join(format_reply(reply, brief) for reply in operation.replies) or "done"


def format_reply(reply: Reply, brief: bool = False) -> str:
    match reply:
        case None:
            return "nil"
        case NotRecorded():
            return "done"
        case tuple() if brief and len(reply) > MAX_MEMBERS:
            return f"({' '.join(map(format_reply, reply[:MAX_MEMBERS]))} and {len(reply) - MAX_MEMBERS:,} more)"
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
    text = word.decode(errors="backslashreplace")
    return text if len(text) <= _MAX_WORD_LENGTH else f"{text[: _MAX_WORD_LENGTH - 1]}…"
