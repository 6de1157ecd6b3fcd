"""Large replies to writes arrive, or an error says that the write was executed. It is not executed again."""

import asyncio
from functools import partial

import pytest

from tests.client.lab import Leader, ReadableLeader, with_client
from tfraft import AsyncClient, ResultUnknown
from tfraft.client.settings import CallSettings
from tfraft.core.requests import Answer, AnswerStatus
from tfraft.store import replies

ITEM = "x" * 1000


async def filled(cluster, count=8):
    client = AsyncClient(cluster, CallSettings(60.0))
    await client.rpush("q", *[ITEM] * count)
    return client


async def left(client):
    """The length of the list. This leader answers only writes."""
    return await client.rpush("q", "end") - 1


def test_transaction_raises_that_its_result_is_unknown(monkeypatch):
    monkeypatch.setattr(replies, "MAX_TOGETHER_BYTES", 500)

    async def test(cluster):
        client = await filled(cluster)
        with pytest.raises(ResultUnknown, match=r"the transaction was executed.*transaction=False"):
            async with client.pipeline() as transaction:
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
        async with client.pipeline(transaction=False) as pipeline:
            results = [(pipeline.lpop("q"), pipeline.incr("n")) for _ in range(8)]
        assert [(item.result, number.result) for item, number in results] == [(ITEM.encode(), n) for n in range(1, 9)]

    with_client(test, Leader())


class SilentAtFirst(Leader):
    """Does not execute the first copies of eight writes. If `is_late`, they arrive again after each other write."""

    def __init__(self, is_late):
        super().__init__()
        self.is_late, self.seen, self.delayed = is_late, set(), []

    def _write(self, request, on_answer):
        if 1 < request.sequence_num <= 9 and request.sequence_num not in self.seen:
            self.seen.add(request.sequence_num)
            self.delayed.append(request)
            on_answer(Answer(AnswerStatus.TIMEOUT, reason="the leader was lost"))
            return
        super()._write(request, on_answer)
        for copy in self.delayed if self.is_late else ():
            super()._write(copy, lambda answer: None)


@pytest.mark.parametrize("is_late", [False, True])
def test_concurrent_writes_with_open_attempts_are_executed_once_in_a_full_session(monkeypatch, is_late):
    monkeypatch.setattr("tfraft.store.session.MAX_STORED_BYTES", 2500)

    async def test(cluster):
        client = await filled(cluster, 20)
        items = await asyncio.gather(*(client.lpop("q") for _ in range(8)))
        assert (items, await left(client)) == ([ITEM.encode()] * 8, 12)

    with_client(test, SilentAtFirst(is_late))


@pytest.mark.parametrize("is_late", [False, True])
def test_pipeline_with_open_attempts_is_executed_once_in_a_full_session(monkeypatch, is_late):
    monkeypatch.setattr("tfraft.store.session.MAX_STORED_BYTES", 2500)

    async def test(cluster):
        client = await filled(cluster, 20)
        async with client.pipeline(transaction=False) as pipeline:
            items = [pipeline.lpop("q") for _ in range(8)]
        assert ([item.result for item in items], await left(client)) == ([ITEM.encode()] * 8, 12)

    with_client(test, SilentAtFirst(is_late))


def test_pipeline_with_large_replies_does_not_starve_another_call_of_its_client(monkeypatch):
    monkeypatch.setattr("tfraft.store.session.MAX_STORED_BYTES", 500)

    class SlowReplies(Leader):
        def _write(self, request, on_answer):
            delay_s = 0.5 if b"LPOP" in request.command else 0.04
            super()._write(request, partial(asyncio.get_running_loop().call_later, delay_s, on_answer))

    async def test(cluster):
        client = await filled(cluster, 20)
        pipeline = client.pipeline(transaction=False)
        for _ in range(20):
            pipeline.lpop("q")
        _, length = await asyncio.gather(pipeline.execute(), left(client))
        assert length == 19

    with_client(test, SlowReplies())
