"""A client does not add to the backlog of a leader that takes long to commit."""

import asyncio

import pytest

from tests.client.test_routing import SET, LateServer, with_client
from tfraft.client.sending.attempts import MAX_OPEN_WRITES
from tfraft.client.sending.routing import CLEAN_UP_S
from tfraft.errors import Unavailable


def test_client_sends_few_copies_of_a_registration():
    leader = LateServer()

    async def test(client):
        with pytest.raises(Unavailable):
            await client.execute(SET)

    with_client(test, a=leader)
    assert 0 < len(leader.waiting) <= MAX_OPEN_WRITES


def test_client_sends_few_copies_of_a_write_that_cleans_up():
    leader = LateServer()

    async def test(client):
        client.clean_up(b"command")
        await asyncio.sleep(CLEAN_UP_S)
        assert 0 < len(leader.waiting) <= MAX_OPEN_WRITES

    with_client(test, a=leader)
