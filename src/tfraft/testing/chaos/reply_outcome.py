"""Derives from a reply whether a request was executed, was not executed, or may have been (docs/outcomes.md)."""

from enum import Enum
from typing import Any, Final

import hiredis

from tfraft.support.record import record


class Execution(Enum):
    """The outcome of a request, as far as the client can know it."""

    DONE = "done"
    REFUSED = "refused"
    """The request was not executed, and never will be."""
    UNKNOWN = "unknown"
    """The request may have been executed, or may be executed later."""
    EXPIRED = "expired"
    """This attempt was not executed, and the session has expired."""
    WRONG = "wrong"
    """An answer that a correct cluster never gives."""


_EXECUTION_OF_ERROR: Final = {
    "UNKNOWN": Execution.UNKNOWN,
    "CLUSTERDOWN": Execution.REFUSED,
    "BUSY": Execution.REFUSED,
    "OOM": Execution.REFUSED,
    "SESSIONEXPIRED": Execution.EXPIRED,
}


@record
class ReplyOutcome:
    """The outcome of a request, and the reply."""

    execution: Execution
    reply: Any = None


NO_REPLY: Final = ReplyOutcome(Execution.UNKNOWN)


def outcome_of(reply: Any) -> ReplyOutcome:
    """The outcome that a reply implies."""
    if not isinstance(reply, hiredis.ReplyError):
        return ReplyOutcome(Execution.DONE, reply)
    code, _, _ = str(reply).partition(" ")
    return ReplyOutcome(_EXECUTION_OF_ERROR.get(code, Execution.WRONG), str(reply))
