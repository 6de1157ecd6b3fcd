"""A burst of large writes waits in the client, where it holds up nothing else."""

import asyncio

from tests.client.lab import Leader, with_client
from tests.support.recorder import eventually
from tfraft import AsyncClient, Unavailable
from tfraft.client.sending.large_writes import MAX_OPEN_BYTES
from tfraft.client.settings import CallSettings

VALUE = bytes(MAX_OPEN_BYTES // 4)


def test_large_write_is_not_sent_while_others_take_the_room_but_a_small_one_is():
    leader = Leader(*["nothing"] * 4)

    async def test(cluster):
        client = AsyncClient(cluster, CallSettings(600.0))
        open_writes = [asyncio.create_task(client.set("k", VALUE)) for _ in range(4)]
        await eventually(lambda: len(leader.writes) == 4)
        results = await asyncio.gather(
            client.with_timeout(0.05).set("k", VALUE), client.incr("n"), return_exceptions=True
        )
        for task in open_writes:
            task.cancel()
        await asyncio.wait(open_writes)
        assert (type(results[0]), results[1], len(leader.writes)) == (Unavailable, 1, 5)

    with_client(test, leader)


def test_large_writes_give_their_room_back():
    async def test(cluster):
        client = AsyncClient(cluster, CallSettings(600.0))
        assert await asyncio.gather(*(client.set("k", VALUE) for _ in range(9))) == [True] * 9

    with_client(test, Leader())
