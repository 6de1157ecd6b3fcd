"""What the answers to several open attempts say about a request."""

import asyncio

import pytest

from tests.client.lab import ADD, NEW, OVERLOADED, Leader, with_client
from tests.support.recorder import run_virtually
from tfraft.client.sending.attempts import merged
from tfraft.client.sending.routing import ClusterClient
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


class SlowConnection:
    """Like a connection over TCP, to a server that answers after 8 s."""

    loses_nothing = True

    def __init__(self):
        self.requests = []

    async def request(self, request, timeout_s):
        self.requests.append(request)
        await asyncio.sleep(8)
        return Answer(AnswerStatus.OK)

    def send(self, message): ...

    def leave(self): ...

    async def close(self): ...


def requests_sent_by(call):
    connection = SlowConnection()

    async def story():
        async with ClusterClient(lambda server, address: connection, {"a": "a", "b": "b"}) as client:
            client.believe("a")
            await call(client)

    run_virtually(story())
    return connection.requests


def test_a_write_at_the_announced_leader_is_not_copied_if_its_connection_loses_nothing():
    write = ClientRequest(b"set", client_id=1)
    assert requests_sent_by(lambda client: client.ask(write, 10)) == [write]


def test_a_plain_read_states_its_timeout():
    (read,) = requests_sent_by(lambda client: client.query(b"get", 10))
    assert read.timeout_s == 10


class BusyServer(SlowConnection):
    """The leader refuses a write 0.1 s before its timeout. A follower needs 0.4 s to name the leader."""

    loses_nothing = False

    def __init__(self, server, address):
        self.is_leader = server == "a"

    async def request(self, request, timeout_s):
        if self.is_leader:
            await asyncio.sleep(timeout_s - 0.1)
            return OVERLOADED
        await asyncio.sleep(min(0.4, timeout_s))
        return Answer(AnswerStatus.NOT_LEADER, leader_hint="a") if timeout_s > 0.4 else UNKNOWN


@pytest.mark.virtual_time
async def test_a_busy_follower_does_not_make_the_outcome_of_a_refused_write_unknown():
    async with ClusterClient(BusyServer, {"a": "a", "b": "b", "c": "c"}) as client:
        client.believe("a")
        assert await client.ask(ClientRequest(b"set", client_id=1), 10) == OVERLOADED
