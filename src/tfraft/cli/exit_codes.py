"""The exit codes, and which error leads to which."""

import errno
from enum import IntEnum
from typing import Final, Self

from tfraft.errors import (
    AddressUnavailable,
    CommandError,
    DataError,
    MoveFailed,
    Refused,
    RoleMissing,
    SettingError,
    Unavailable,
)

_TEMPORARY: Final = (
    errno.ENOSPC,
    errno.EDQUOT,
    errno.EMFILE,
    errno.ENFILE,
    errno.ENOMEM,
    errno.ESTALE,
    errno.ETIMEDOUT,
)
"""File errors that can go away without a change of settings or data."""

CANNOT_RUN = 127
"""What shells, and `tf-raft lock`, return for a command that cannot be run."""


class ExitCode(IntEnum):
    """0 is success. After a signal the code is 128 plus its number, as in every shell."""

    meaning: str

    def __new__(cls, number: int, meaning: str = "") -> Self:
        code = int.__new__(cls, number)
        code._value_ = number
        code.meaning = meaning
        return code

    OK = 0, "success"
    INTERNAL = 1, "internal error"
    USAGE = 2, "wrong arguments"
    NO_CLUSTER = 3, "no server answers"
    COMMAND_FAILED = 4, "a command failed"
    UNHEALTHY = 5, "no leader, or not ready"
    VIOLATION = 6, "a property was violated"
    DATA_REFUSED = 7, "the data cannot be used"
    TRY_AGAIN = 75, "a temporary failure: try again"
    HANGUP = 129, "ended by SIGHUP"
    INTERRUPTED = 130, "ended by Ctrl-C"
    PIPE_CLOSED = 141, "the reader closed the output"
    TERMINATED = 143, "ended by SIGTERM"


def exit_code_of(error: Exception) -> ExitCode:
    """The exit code after `error`."""
    match error:
        case SettingError() | CommandError():
            return ExitCode.USAGE
        case DataError():
            return ExitCode.DATA_REFUSED
        case MoveFailed() | Refused() | RoleMissing():
            return ExitCode.COMMAND_FAILED
        case Unavailable():
            return ExitCode.NO_CLUSTER
        case _:
            return ExitCode.INTERNAL


def exit_code_of_server(error: Exception) -> ExitCode:
    """The exit code of `tf-raft serve`: as above, but TRY_AGAIN if the same command may succeed later.

    A supervisor restarts the server after TRY_AGAIN, but not after other errors in settings or data."""
    match error:
        case AddressUnavailable():
            return ExitCode.TRY_AGAIN
        case Refused():
            return ExitCode.NO_CLUSTER
        case DataError(__cause__=OSError(errno=number)) if number in _TEMPORARY:
            return ExitCode.TRY_AGAIN
        case _:
            return exit_code_of(error)
