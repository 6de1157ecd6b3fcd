"""Large replies to writes arrive, or an error says that the write was executed. It is not executed again."""

import pytest

from tests.client.lab import Leader, with_client
from tests.client.test_once import ReadableLeader
from tfraft import AsyncClient, ResultUnknown
from tfraft.client.settings import CallSettings
from tfraft.store import replies

ITEM = "x" * 1000


async def filled(cluster):
    client = AsyncClient(cluster, CallSettings(60.0))
    await client.rpush("q", *[ITEM] * 8)
    return client


async def left(client):
    """The length of the list. This leader answers only writes."""
    return await client.rpush("q", "end") - 1


def test_transaction_raises_that_its_result_is_unknown(monkeypatch):
    monkeypatch.setattr(replies, "MAX_TOGETHER_BYTES", 500)

    async def test(cluster):
        client = await filled(cluster)
        with pytest.raises(ResultUnknown, match="the transaction was executed"):
            async with client.pipeline(transaction=True) as transaction:
                transaction.lpop("q")

    with_client(test, Leader())


def test_key_of_once_stays_used(monkeypatch):
    monkeypatch.setattr(replies, "MAX_TOGETHER_BYTES", 500)

    async def test(cluster):
        client = await filled(cluster)
        for _ in range(2):
            with pytest.raises(ResultUnknown):
                await client.lpop("q", once="job")
        assert await left(client) == 7

    with_client(test, ReadableLeader())


def test_pipeline_gets_more_results_than_its_session_can_store(monkeypatch):
    monkeypatch.setattr("tfraft.store.session.MAX_STORED_BYTES", 2500)

    async def test(cluster):
        client = await filled(cluster)
        async with client.pipeline() as pipeline:
            results = [(pipeline.lpop("q"), pipeline.incr("n")) for _ in range(8)]
        assert [(item.result, number.result) for item, number in results] == [(ITEM.encode(), n) for n in range(1, 9)]

    with_client(test, Leader())
