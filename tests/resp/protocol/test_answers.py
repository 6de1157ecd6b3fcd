"""Errors for Redis clients if a command has no reply of the store."""

from tfraft.core.requests import Answer, AnswerStatus
from tfraft.resp.protocol.answers import reply_to_write


def test_a_command_that_may_have_been_partly_executed_has_an_unknown_outcome():
    failed = Answer(AnswerStatus.FAILED, reason="the state machine raised KeyError()")
    assert reply_to_write(failed).startswith(b"-UNKNOWN outcome: the command may have been partly executed")
