"""A client does not add to the backlog of a leader that takes long to commit."""

import asyncio
from dataclasses import replace

import pytest

from tests.client.test_routing import OK, SET, LateServer, with_client
from tfraft.client.sending.attempts import MAX_UNANSWERED_WRITES
from tfraft.client.sending.routing import CLEAN_UP_S
from tfraft.errors import Unavailable


def test_client_sends_few_copies_of_a_registration():
    leader = LateServer()

    async def test(client):
        with pytest.raises(Unavailable):
            await client.execute(SET)

    with_client(test, a=leader)
    assert 0 < len(leader.waiting) <= MAX_UNANSWERED_WRITES


def test_client_sends_few_copies_of_a_write_that_cleans_up():
    leader = LateServer()

    async def test(client):
        client.clean_up(b"command")
        await asyncio.sleep(CLEAN_UP_S)
        assert 0 < len(leader.waiting) <= MAX_UNANSWERED_WRITES

    with_client(test, a=leader)


def test_write_that_cleans_up_ends_although_the_leader_needs_longer_than_its_first_timeout():
    class SlowLeader(LateServer):
        def request(self, request, on_answer):
            super().request(request, on_answer)
            asyncio.get_running_loop().call_later(1.5 * CLEAN_UP_S, on_answer, replace(OK, answers=(OK,)))

    leader = SlowLeader()

    async def test(client):
        client.clean_up(b"command")
        await asyncio.sleep(3 * CLEAN_UP_S)
        count = len(leader.waiting)
        await asyncio.sleep(3 * CLEAN_UP_S)
        assert len(leader.waiting) == count

    with_client(test, a=leader)
