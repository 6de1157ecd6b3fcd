"""The cause of an answer on the wire, between servers and clients of different releases."""

import pytest

from tests.support.node_lab import Lab
from tfraft.adapters.network import raft_pb2 as pb
from tfraft.adapters.network.wire.protobuf_requests import read_answer, write_answer
from tfraft.core.causes import cause_of, read_refusal
from tfraft.core.requests import AddServer, Answer, AnswerStatus, TransferLeadership
from tfraft.errors import Cause
from tfraft.node.postponing import POSTPONED

RELEASED_ANSWERS = {
    Cause.OTHER: (pb.REFUSED, "the state machine raised ValueError: 3 bytes are stored for the session"),
    Cause.TOO_LATE: (pb.OVERLOADED, "the server is overloaded, and could not begin the request in time: it has waited"),
    Cause.OVERTAKEN: (pb.REFUSED, "a later request of the session has been executed"),
    Cause.SESSION_FULL: (pb.REFUSED, "2 responses of 1301624 bytes are stored for the session, because the client"),
    Cause.POSTPONED: (pb.NOT_LEADER, POSTPONED.reason),
    Cause.NO_MEMORY: (pb.OVERLOADED, "command not allowed when used memory > 'maxmemory'."),
    Cause.ROLE_MISSING: (pb.REFUSED, "this requires the role write"),
    Cause.OTHER_CLUSTER: (pb.REFUSED, "this is a server of cluster 12, not of 34"),
    Cause.IN_PROGRESS: (pb.REFUSED, "a change of the membership is in progress"),
}


def test_causes_have_the_numbers_of_the_protocol():
    assert dict(pb.Answer.Cause.items()) == {"NOT_STATED": 0, **Cause.__members__}


@pytest.mark.parametrize("cause", Cause)
def test_a_stated_cause_does_not_depend_on_the_text(cause):
    answer = Answer(AnswerStatus.REFUSED, reason="this requires the role write", cause=cause)
    assert read_answer(write_answer(answer)).cause is cause


@pytest.mark.parametrize("cause", RELEASED_ANSWERS)
def test_an_answer_without_a_code_gets_its_cause_from_the_text(cause):
    status, reason = RELEASED_ANSWERS[cause]
    assert cause_of(read_answer(pb.Answer(status=status, reason=reason))) is cause


def test_an_unknown_cause_of_a_newer_server_is_another_cause():
    message = pb.Answer(status=pb.REFUSED, reason="new", cause=pb.Answer.Cause.ValueType(99))
    assert read_answer(message).cause is Cause.OTHER


@pytest.mark.parametrize("second", [TransferLeadership("c"), AddServer("d", "d:1")])
def test_code_and_text_agree_that_a_transfer_is_in_progress(second):
    lab = Lab().lead()
    lab.ask(TransferLeadership("b"))
    lab.ask(second)
    (answer,) = lab.answers
    assert answer.cause is read_refusal(answer.reason).cause is Cause.IN_PROGRESS
