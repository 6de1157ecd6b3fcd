"""CLUSTERDOWN says that there is no leader only if the node knows none."""

import pytest

from tests.resp.gateway_lab import follower
from tests.support.recorder import run_virtually
from tfraft.core.requests import Answer, AnswerStatus, ClientQuery, ClientRequest
from tfraft.resp.protocol.answers import NO_LEADER, reply_to_read

READ, WRITE = ClientQuery(b"read"), ClientRequest(b"write")


def error_for(call, *, leader="b", answer=None, prepare=None):
    async def scenario():
        async with follower(leader, leader_wait_s=0.2, answer_wait_s=0.5) as one:
            if answer is not None:
                one.leaders[leader].request = lambda request, on_answer: on_answer(answer)
            if prepare is not None:
                await prepare(one)
            one.ask("call", call)
            return reply_to_read(*await one.answered("call"))

    return run_virtually(scenario())


@pytest.mark.parametrize("call", [READ, WRITE])
def test_error_without_a_leader(call):
    assert error_for(call, leader="") == NO_LEADER


@pytest.mark.parametrize(
    ("answer", "cause"),
    [
        (None, b"does not answer"),
        (Answer(AnswerStatus.TIMEOUT), b"does not answer"),
        (Answer(AnswerStatus.NOT_LEADER), b"cannot be reached, or no longer leads"),
        (Answer(AnswerStatus.NOT_LEADER, reason="b is stopped"), b"has not accepted the request: b is stopped"),
    ],
)
def test_error_says_what_the_leader_has_done(answer, cause):
    assert error_for(READ, answer=answer) == b"-CLUSTERDOWN the leader b %b\r\n" % cause


def test_error_says_why_no_session_was_opened():
    async def leave_session(one):
        one.gateway._writes._session.abandon()

    error = error_for(WRITE, answer=Answer(AnswerStatus.OVERLOADED, reason="it is full"), prepare=leave_session)
    assert error == b"-CLUSTERDOWN no session could be opened at the leader b: it is full\r\n"


def test_error_of_a_leader_without_a_majority():
    error = error_for(READ, prepare=lambda one: one.lead())
    assert error == b"-CLUSTERDOWN the leader a has not got the confirmation of a majority in time\r\n"


@pytest.mark.parametrize("call", [READ, WRITE])
def test_error_of_a_node_that_shuts_down(call):
    async def scenario():
        async with follower() as one:
            one.ask("call", call)
        return reply_to_read(one.answers["call"])

    assert run_virtually(scenario()) == b"-CLUSTERDOWN a is shutting down\r\n"
