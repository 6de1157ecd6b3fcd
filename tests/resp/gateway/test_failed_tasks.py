"""An exception in a task of the gateway is logged, its callers get an answer, and later requests go on."""

import asyncio
from functools import partial

import pytest

from tests.resp.gateway_lab import follower, three_gateways
from tests.support.recorder import eventually
from tfraft.client.sending.session import MAX_UNANSWERED
from tfraft.core.requests import Answer, AnswerStatus, ClientQuery, ClientRequest
from tfraft.resp.gateway.leader_queue import MAX_REPEATS

pytestmark = pytest.mark.virtual_time


class Planted(Exception):
    pass


def raise_planted(*arguments):
    raise Planted


def errors_of_the_loop():
    """The types of the exceptions that the event loop would log from now on."""
    errors = []
    asyncio.get_running_loop().set_exception_handler(lambda loop, context: errors.append(type(context["exception"])))
    return errors


def break_connection(gateway, server, times=1):
    """Let the next requests to `server` raise an exception in place of their answer."""
    connection = gateway._peers.connection_to(server, server)
    request = connection.request
    failures = [Planted] * times

    async def failing_request(*arguments):
        answer = await request(*arguments)
        if failures:
            raise failures.pop()
        return answer

    connection.request = failing_request


async def status_of_write(gateway, command):
    answered = asyncio.Future()
    gateway.write([command], answered.set_result)
    return (await answered).status


async def follower_with_a_session(nodes):
    """The id of the leader, and the gateway of a follower that has written `first`."""
    leader = await nodes.leader()
    gateway = next(gateway for name, gateway in nodes.gateways.items() if name != leader)
    await status_of_write(gateway, b"first")
    return leader, gateway


@pytest.mark.parametrize(("failures", "status"), [(1, AnswerStatus.OK), (1 + MAX_REPEATS, AnswerStatus.TIMEOUT)])
async def test_write_whose_task_fails_is_repeated_like_one_with_an_unknown_outcome(failures, status):
    async with three_gateways() as nodes:
        leader, gateway = await follower_with_a_session(nodes)
        errors = errors_of_the_loop()
        break_connection(gateway, leader, failures)
        assert await status_of_write(gateway, b"second") is status
        assert nodes.nodes[leader].machine.written == [b"first", b"second"]
        assert errors == [Planted] * failures


async def test_writes_go_on_beyond_the_window_of_the_session_after_a_task_has_failed():
    async with three_gateways() as nodes:
        leader, gateway = await follower_with_a_session(nodes)
        errors_of_the_loop()
        break_connection(gateway, leader)
        answers = []
        gateway.write([b"second"], answers.append)
        for _ in range(MAX_UNANSWERED + 1):
            gateway._writes.request(ClientRequest(b"later"), answers.append)
        await eventually(lambda: len(answers) == MAX_UNANSWERED + 2)
        assert {answer.status for answer in answers} == {AnswerStatus.OK}


async def test_callback_that_raises_leaves_only_the_rest_of_its_batch_to_be_repeated():
    async with follower() as lab:
        errors = errors_of_the_loop()
        lab.ask("before", ClientQuery(b"before"))
        lab.gateway.request(ClientQuery(b"raises"), raise_planted)
        lab.ask("after", ClientQuery(b"after"))
        await lab.batch("b")
        done = Answer(AnswerStatus.OK)
        lab.answer("b", Answer(AnswerStatus.OK, answers=(done, done, done)))
        assert await lab.sent("b", 1) == (ClientQuery(b"after"),)
        lab.answer("b", done, 1)
        assert await lab.answered("before", "after") == [done, done]
        assert errors == [Planted]


async def test_direct_write_whose_task_fails_has_an_unknown_outcome(caplog):
    async with follower() as lab:
        break_connection(lab.gateway, "b")
        lab.gateway.write_directly(b"w", partial(lab.note, "w"))
        await lab.batch("b")
        lab.answer("b", Answer(AnswerStatus.OK))
        assert await lab.answered("w") == [Answer(AnswerStatus.TIMEOUT)]
        assert "Planted" in caplog.text


async def test_queries_whose_task_fails_get_empty_replies_and_later_ones_are_sent(caplog):
    async with follower() as lab:
        break_connection(lab.gateway, "b")
        replies = []
        lab.gateway.query_peers(b"1", replies.append)
        await eventually(lambda: lab.leaders["b"].requests)
        lab.gateway.query_peers(b"2", replies.append)
        await eventually(lambda: len(replies) == 2)
        assert replies == [[[], []], [[], []]]
        await eventually(lambda: len(lab.leaders["b"].requests) > 1)
        assert [request.commands for request in lab.leaders["b"].requests[:2]] == [(b"1",), (b"2",)]
        assert "Planted" in caplog.text


async def test_callback_that_raises_does_not_keep_later_queries_of_its_batch_waiting(caplog):
    async with follower() as lab:
        replies = []
        lab.gateway.query_peers(b"1", raise_planted)
        lab.gateway.query_peers(b"2", replies.append)
        await eventually(lambda: replies)
        assert replies == [[[], []]]
        assert "Planted" in caplog.text
