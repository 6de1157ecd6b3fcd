"""The cause of an answer whose code a user's own network has left out."""

import pytest

from tfraft.client.retry import is_overtaken, is_session_full
from tfraft.core.causes import cause_of, read_refusal, says_not_joined
from tfraft.core.requests import Answer, AnswerStatus
from tfraft.errors import NOT_JOINED, OTHER_CLUSTER, OVERTAKEN, SESSION_FULL, Cause


@pytest.mark.parametrize(("recognizes", "reason"), [(is_session_full, SESSION_FULL), (is_overtaken, OVERTAKEN)])
def test_client_recognizes_a_refusal_without_a_code(recognizes, reason):
    assert recognizes(Answer(AnswerStatus.REFUSED, reason=reason))


@pytest.mark.parametrize("reason", ["no", f"the state machine raised {SESSION_FULL}"])
def test_other_reason_has_no_particular_cause(reason):
    assert cause_of(Answer(AnswerStatus.REFUSED, reason=reason)) is Cause.OTHER


def test_waiting_server_of_an_older_release_is_recognized():
    assert cause_of(Answer(AnswerStatus.NOT_LEADER, reason=f"n4 {NOT_JOINED}: no answer")) is Cause.NOT_JOINED


@pytest.mark.parametrize(("text", "is_waiting"), [(f"n4 {NOT_JOINED}: no answer", True), ("n4 has no leader", False)])
def test_text_without_an_answer_tells_whether_its_server_waits_to_join(text, is_waiting):
    assert says_not_joined(text) is is_waiting


def test_code_outranks_the_text():
    assert cause_of(Answer(AnswerStatus.REFUSED, reason=OVERTAKEN, cause=Cause.SESSION_FULL)) is Cause.SESSION_FULL


def test_refusal_of_a_connection_gets_a_code():
    assert read_refusal(OTHER_CLUSTER).cause is Cause.OTHER_CLUSTER
