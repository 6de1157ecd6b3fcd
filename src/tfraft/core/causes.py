"""Finds the cause of a refusal that arrives without a code. No other code looks at the text of a reason.

The refusal of a whole connection, or of a call of gRPC, has no code. A user's own network may also lose the code, if
it copies answers field by field.
"""

from typing import Final

from tfraft.core.requests import Answer, AnswerStatus
from tfraft.errors import NOT_JOINED, OTHER_CLUSTER, OVERTAKEN, REQUIRES_ROLE, SESSION_FULL, TOO_LATE_TO_BEGIN, Cause

_CAUSE_OF_TEXT: Final = {
    AnswerStatus.NOT_LEADER: {
        NOT_JOINED: Cause.NOT_JOINED,
        "earlier replies have not been read yet": Cause.POSTPONED,
    },
    AnswerStatus.OVERLOADED: {
        TOO_LATE_TO_BEGIN: Cause.TOO_LATE,
        "command not allowed when used memory": Cause.NO_MEMORY,
    },
    AnswerStatus.REFUSED: {
        "the state machine raised ": Cause.OTHER,  # Any text may follow.
        OVERTAKEN: Cause.OVERTAKEN,
        SESSION_FULL: Cause.SESSION_FULL,
        REQUIRES_ROLE: Cause.ROLE_MISSING,
        OTHER_CLUSTER: Cause.OTHER_CLUSTER,
        " being transferred to ": Cause.IN_PROGRESS,
        " is in progress": Cause.IN_PROGRESS,
    },
}
"""Parts of the reasons that released servers give. Released clients look for them in our reasons, too."""


def cause_in(status: AnswerStatus, reason: str) -> Cause:
    """The cause of an answer that has no code."""
    for text, cause in _CAUSE_OF_TEXT.get(status, {}).items():
        if text in reason:
            return cause
    return Cause.OTHER


def cause_of(answer: Answer) -> Cause:
    """The cause of an answer that has crossed any network."""
    if answer.cause is Cause.OTHER and answer.reason:
        return cause_in(answer.status, answer.reason)
    return answer.cause


def says_not_joined(text: str) -> bool:
    """Whether this error of a call, or this reason for not being ready, is from a server that waits to join."""
    return cause_in(AnswerStatus.NOT_LEADER, text) is Cause.NOT_JOINED


def read_refusal(reason: str) -> Answer:
    """The answer to a request whose connection or call was refused for this reason."""
    return Answer(AnswerStatus.REFUSED, reason=reason, cause=cause_in(AnswerStatus.REFUSED, reason))
