"""Raises an error if the answer to a membership change or a leadership transfer reports a failure."""

from tfraft.core.requests import Answer, AnswerStatus
from tfraft.errors import OutcomeUnknown, Refused

PROMPT_ADVICE = ": see STATUS"
"""The HTTP API omits this from its errors, because STATUS is a command of the prompt."""


def raise_unless_ok(answer: Answer, consequence: str) -> None:
    """Raise the matching error unless the answer is OK; `consequence` says what did not happen."""
    match answer.status:
        case AnswerStatus.OK:
            return
        case AnswerStatus.TIMEOUT:
            reason = answer.reason or "no answer in time"
            raise OutcomeUnknown(f"{reason}. The change may still happen{PROMPT_ADVICE}.")
        case _:
            raise Refused(f"{consequence}: {answer.reason or 'there is no leader now'}")
