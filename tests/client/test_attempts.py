"""What the answers to several open attempts say about a request."""

import pytest

from tests.client.lab import ADD, NEW, OVERLOADED, Leader, with_client
from tfraft.client.sending.attempts import merged
from tfraft.core.requests import Answer, AnswerStatus, ClientBatch, ClientRequest
from tfraft.errors import OutcomeUnknown

DONE = Answer(AnswerStatus.OK, b"+OK\r\n")
UNKNOWN = Answer(AnswerStatus.TIMEOUT)


def test_a_write_of_a_batch_is_refused_only_if_both_attempts_were():
    batch = ClientBatch((ClientRequest(b"a"),) * 3)
    first = Answer(AnswerStatus.OK, answers=(OVERLOADED,) * 3)
    second = Answer(AnswerStatus.OK, answers=(DONE, UNKNOWN, OVERLOADED))
    assert merged(batch, first, second) == merged(batch, second, first) == second


def test_a_refusal_does_not_hide_an_attempt_without_an_answer():
    async def test(client):
        with pytest.raises(OutcomeUnknown):
            await client.execute(ADD)

    with_client(test, Leader("lost", OVERLOADED))


def test_each_attempt_states_the_time_that_its_caller_has_left():
    leader = Leader("nothing")

    async def test(client):
        assert await client.execute(ADD, timeout_s=8.0) == NEW

    with_client(test, leader)
    assert [round(request.timeout_s) for request in leader.writes] == [8, 4]
