"""The errors that handlers and their helpers raise. `Command.run` shows how they become replies."""

from tfraft.store import replies
from tfraft.store.replies import NOT_AN_INTEGER


class CommandFailed(Exception):
    """A command gets an error reply. `text` starts with the error code, as in `ERR no such key`."""

    def __init__(self, text: bytes) -> None:
        self.reply = replies.error(text)


class WrongType(CommandFailed):
    """A key has another type than the command needs."""

    def __init__(self) -> None:
        self.reply = replies.WRONGTYPE


class BadSyntax(CommandFailed):
    """An option is unknown or incomplete, or contradicts another one."""

    def __init__(self) -> None:
        self.reply = replies.SYNTAX_ERROR


class NotAnInteger(CommandFailed):
    """An argument or a value is not a 64-bit integer."""

    def __init__(self) -> None:
        self.reply = NOT_AN_INTEGER


class NotAFloat(CommandFailed):
    """An argument or a value is not a floating-point number."""

    def __init__(self) -> None:
        super().__init__(b"ERR value is not a valid float")


class NoSuchKey(CommandFailed):
    """The command needs an existing key."""

    def __init__(self) -> None:
        super().__init__(b"ERR no such key")


class WrongArity(CommandFailed):
    """The number of arguments does not fit the options of the command `name`."""

    def __init__(self, name: str) -> None:
        self.reply = replies.wrong_arity(name)
