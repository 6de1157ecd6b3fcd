"""Converts the answers of a node into replies that Redis clients know how to handle.

A client library resends its requests after a connection has broken. So an unknown outcome is reported as a separate
error, and the connection stays open. Some libraries repeat a command after CLUSTERDOWN, and even its pipeline (see
`gateway/fail_fast.py`). With `disconnect_on_outage`, the connection is closed instead (see
`resp/reply_queue.py`).
"""

import re
from typing import Final

from tfraft.client.retry import WriteOutcome, verdict_of
from tfraft.core.causes import cause_of
from tfraft.core.requests import Answer, AnswerStatus
from tfraft.errors import Cause
from tfraft.store import replies


class OutageError(bytes):
    """A CLUSTERDOWN or UNKNOWN error that this server has created.

    The type distinguishes such an error from the same text in the reply of a script."""

    __slots__ = ()


class _BusyError(bytes):
    """A BUSY error that this server has created, as opposed to the same text in the reply of a script."""

    __slots__ = ()


NO_LEADER: Final = OutageError(b"-CLUSTERDOWN No Raft leader\r\n")
UNKNOWN: Final = OutageError(b"-UNKNOWN outcome: the write may or may not have been executed\r\n")
BUSY_IN_OUTAGE: Final = b"-BUSY not executed, but the rest of the pipeline may be: "
"""The start of the error that replaces CLUSTERDOWN in a pipeline that is not read whole."""
_DISK_FULL: Final = re.compile(rb"-BUSY the disk of \S+ has no room for more data")
_REFUSALS: Final = (b"-CLUSTERDOWN ", b"-UNKNOWN ", b"-OOM ", b"-BUSY ", b"-EXECABORT ")
_DISCARDED: Final = b"-EXECABORT Transaction discarded because"
_MAY_RUN_SCRIPTS: Final = ("EVAL", "FCALL", "SESSION|RUN")


def is_refusal(error: bytes, command: str) -> bool:
    """Whether `command` has failed for lack of a leader, memory or other capacity.

    A script may use the same error codes for its own errors, which do not count."""
    if type(error) in (OutageError, _BusyError) or not command.startswith(_MAY_RUN_SCRIPTS):
        return error.startswith(_REFUSALS)
    return error.startswith(_DISCARDED) or (error.startswith(_REFUSALS) and _is_not_executed(error))


def is_disk_full(reply: bytes) -> bool:
    """Whether a write, or the first write of a script, was refused because a disk is full."""
    return _DISK_FULL.match(reply) is not None and _is_not_executed(reply)


def _is_not_executed(reply: bytes) -> bool:
    return verdict_of(Answer(AnswerStatus.OK, reply)) is WriteOutcome.NOT_EXECUTED


def reply_to_write(answer: Answer) -> bytes:
    """The reply to a write."""
    match answer.status:
        case AnswerStatus.OK:
            return answer.response
        case AnswerStatus.TIMEOUT:
            return UNKNOWN
        case _:
            return _refusal(answer)


def reply_to_read(answer: Answer) -> bytes:
    """The reply to a read. It changes nothing, so there is no unknown outcome."""
    return answer.response if answer.status is AnswerStatus.OK else _refusal(answer)


def cluster_down(cause: str) -> bytes:
    """The error for a request that was given up, and has had no effect. `cause` is empty if there is no leader."""
    return OutageError(replies.error(b"CLUSTERDOWN " + cause.encode())) if cause else NO_LEADER


def busy_instead_of_down(errors: bytes) -> bytes:
    """The replies of a failed request or run, with the code BUSY in place of CLUSTERDOWN."""
    return _BusyError(errors.replace(b"-CLUSTERDOWN ", BUSY_IN_OUTAGE))


def _refusal(answer: Answer) -> bytes:
    reason = answer.reason.encode()
    match answer.status:
        case AnswerStatus.SESSION_EXPIRED:
            return replies.error(b"SESSIONEXPIRED " + reason)
        case AnswerStatus.OVERLOADED if cause_of(answer) is Cause.NO_MEMORY:
            return replies.error(b"OOM " + reason)
        case AnswerStatus.OVERLOADED:
            return _BusyError(replies.error(b"BUSY " + reason))
        case AnswerStatus.REFUSED:
            return replies.error(b"ERR " + reason)
        case AnswerStatus.FAILED:
            text = b"UNKNOWN outcome: the command may have been partly executed, as " + reason
            return OutageError(replies.error(text))
        case _:
            return cluster_down(answer.reason)
