"""A client that closes lets the servers forget its last replies."""

import asyncio

import pytest

from tests.client.lab import Leader, with_client
from tfraft import OutcomeUnknown
from tfraft.client.encoded_command import encode
from tfraft.store.sessions import Sessions

JOB = b"x" * 100_000
PUSH = [b"RPUSH", b"jobs", JOB]
POP = [b"LPOP", b"jobs"]


def test_close_frees_a_large_reply():
    async def pop(client):
        await client.execute(PUSH)
        assert JOB in await client.execute(POP)

    leader = Leader()
    with_client(pop, leader)
    assert leader.sessions.stored_bytes == 0


def test_close_frees_the_many_small_replies_of_a_pipeline():
    async def count(client):
        await client.apply_all([encode([b"INCR", b"n"])] * 500)

    leader = Leader()
    with_client(count, leader)
    assert leader.sessions.stored_bytes == 0


def test_close_writes_nothing_if_a_later_write_has_confirmed_the_large_reply():
    async def pop_and_push(client):
        for words in (PUSH, POP, PUSH):
            await client.execute(words)

    leader = Leader()
    with_client(pop_and_push, leader)
    assert len(leader.writes) == 3


def test_close_passes_no_command_to_the_state_machine():
    class Echo:
        def apply(self, command):
            commands.append(command)
            return command

    commands = []
    leader = Leader()
    leader.sessions = Sessions(Echo())
    with_client(lambda client: client.apply(JOB), leader)
    assert (commands, leader.sessions.stored_bytes) == ([JOB], 0)


def test_close_keeps_the_reply_to_a_write_whose_outcome_is_unknown():
    async def pop_twice(client):
        for words in (PUSH, PUSH, POP):
            await client.execute(words)
        leader.fates = ["lost"] * 100
        with pytest.raises(OutcomeUnknown):
            await client.execute(POP)

    leader = Leader()
    with_client(pop_twice, leader)
    assert leader.sessions.has_outcome(leader.writes[-1].client_id, 4)


def test_close_is_quick_if_the_leader_does_not_answer():
    async def pop_and_close(client):
        await client.execute(PUSH)
        await client.execute(POP)
        leader.fates = ["nothing"] * 100
        began_at = asyncio.get_running_loop().time()
        await client.close()
        assert asyncio.get_running_loop().time() - began_at < 0.3

    leader = Leader()
    with_client(pop_and_close, leader)


def test_close_that_is_cancelled_while_it_confirms_still_closes_the_connections():
    async def pop_and_close(client):
        await client.execute(PUSH)
        await client.execute(POP)
        leader.fates = ["nothing"] * 100
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(client.close(), 0.1)
        assert client._peers == {}

    leader = Leader()
    with_client(pop_and_close, leader)
