"""Raises an error if the answer to a membership change or a leadership transfer reports a failure."""

from tfraft.core.requests import Answer, AnswerStatus
from tfraft.errors import OutcomeUnknown, Refused


def raise_unless_ok(answer: Answer, consequence: str, advice: str = "") -> None:
    """Raise the matching error unless the answer is OK; `consequence` says what did not happen.

    If the outcome is unknown, the message ends with `advice`, such as ": see STATUS"."""
    match answer.status:
        case AnswerStatus.OK:
            return
        case AnswerStatus.TIMEOUT:
            reason = answer.reason or "no answer in time"
            raise OutcomeUnknown(f"{reason}. The change may still happen{advice}.")
        case _:
            raise Refused(f"{consequence}: {answer.reason or 'there is no leader now'}")
