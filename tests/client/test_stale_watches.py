"""A stale read that is older than a watch would let a transaction overwrite a newer value."""

from tests.client.lab import ReadableLeader, with_client
from tfraft import AsyncClient, Consistency
from tfraft.client.settings import CallSettings
from tfraft.core.requests import ClientQuery


def test_reads_after_a_watch_are_not_stale():
    leader, modes = ReadableLeader(), []
    answer = leader.request

    def record(request, on_answer):
        if type(request) is ClientQuery:
            modes.append(request.consistency)
        answer(request, on_answer)

    async def test(cluster):
        client = AsyncClient(cluster, CallSettings(60.0)).reading(Consistency.STALE, max_staleness_s=600)
        await client.get("n")
        async with client.transaction(watch=["n"]):
            await client.get("n")

    leader.request = record
    with_client(test, leader)
    assert modes == [Consistency.STALE, Consistency.LINEARIZABLE, Consistency.LINEARIZABLE]
