"""A write with an unknown outcome can be retried, and is executed only once (§6.3)."""

import pickle
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.client.lab import ADD, OLD, OVERLOADED, Leader, ReadableLeader, blocking_client, with_client
from tfraft import AsyncClient
from tfraft.client.settings import CallSettings
from tfraft.errors import CommandError, OutcomeUnknown

SETTINGS = CallSettings(0.3)


async def unknown(awaitable):
    """Await `awaitable`, and return its error for an unknown outcome."""
    with pytest.raises(OutcomeUnknown) as raised:
        await awaitable
    return raised.value


@pytest.mark.parametrize("fate", ["lost", "nothing"], ids=["executed", "not executed"])
def test_retry_of_a_write_with_unknown_outcome_executes_it_once(fate):
    """After a second execution the result would be 0, since the member would exist already."""

    async def test(cluster):
        error = await unknown(AsyncClient(cluster, SETTINGS).sadd("colours", "red"))
        assert error.can_retry
        assert [await error.retry(5.0), await error.retry(5.0)] == [1, 1]
        assert await cluster.execute(ADD) == OLD

    with_client(test, Leader(fate, fate))


def test_retry_with_an_unknown_outcome_can_be_retried():
    async def test(cluster):
        error = await unknown(AsyncClient(cluster, SETTINGS).sadd("colours", "red"))
        again = await unknown(error.retry())
        refused = await unknown(again.retry(5.0))
        assert str(refused) == "an earlier attempt may have been executed, but too much to do"
        assert await refused.retry(5.0) == 1

    with_client(test, Leader(*["lost"] * 4, OVERLOADED))


def test_other_writes_use_another_session_until_the_retry():
    """The store keeps all responses since the oldest open request, and refuses new requests when they get too large."""
    leader = Leader("lost", "lost")

    async def test(cluster):
        client = AsyncClient(cluster, SETTINGS)
        error = await unknown(client.sadd("colours", "red"))
        for _ in range(5):
            await client.set("a", bytes(300_000))
            await client.getset("a", "")
        assert await error.retry(5.0) == 1

    with_client(test, leader)
    assert len(leader.registrations) == 2


def test_retry_in_an_expired_session_leaves_the_outcome_unknown():
    leader = Leader("lost", "lost", max_sessions=1)

    async def test(cluster):
        error = await unknown(AsyncClient(cluster, SETTINGS).sadd("colours", "red"))
        leader.open_session()
        ended = await unknown(error.retry(5.0))
        assert not ended.can_retry
        with pytest.raises(OutcomeUnknown) as raised:
            ended.retry()
        assert raised.value is ended

    with_client(test, leader)


def test_each_result_of_a_pipeline_can_be_retried():
    async def test(cluster):
        pipeline = AsyncClient(cluster, SETTINGS).pipeline(transaction=False, raise_errors=False)
        async with pipeline:
            first, wrong = pipeline.sadd("colours", "red"), pipeline.incr("colours")
        assert await first.outcome.retry(5.0) == 1 == first.result
        with pytest.raises(CommandError, match="WRONGTYPE"):
            await wrong.outcome.retry(5.0)

    with_client(test, Leader(*["lost"] * 4))


def test_retry_of_a_transaction_returns_all_results():
    async def test(cluster):
        transaction = AsyncClient(cluster, SETTINGS).transaction()
        transaction.sadd("colours", "red")
        count = transaction.scard("colours")
        error = await unknown(transaction.execute())
        assert (await error.retry(5.0), count.result) == ([1, 1], 1)

    with_client(test, Leader("lost", "lost"))


@pytest.mark.ci
def test_blocking_client_retries_without_asyncio():
    leader = Leader(*["lost"] * 1000)

    with blocking_client(leader, SETTINGS.with_timeout(1.0)) as client:
        with pytest.raises(OutcomeUnknown) as of_call:
            client.sadd("colours", "red")
        with pytest.raises(OutcomeUnknown) as of_block, client.pipeline(transaction=False) as pipeline:
            pipeline.sadd("colours", "green")
        with pytest.raises(OutcomeUnknown) as of_transaction, client.transaction() as transaction:
            transaction.sadd("colours", "blue")
        leader.fates.clear()
        assert [raised.value.retry(5.0) for raised in (of_call, of_block, of_transaction)] == [1, [1], [1]]
        with ThreadPoolExecutor(1) as threads:
            assert threads.submit(of_call.value.retry, 5.0).result() == 1
    with pytest.raises(OutcomeUnknown, match="may have been executed, but the client is closed"):
        of_call.value.retry()


def test_error_can_be_pickled_but_the_copy_cannot_be_retried():
    """Celery and multiprocessing transfer errors in this way."""

    async def test(cluster):
        error = await unknown(AsyncClient(cluster, SETTINGS).sadd("colours", "red"))
        copy = pickle.loads(pickle.dumps(error))  # noqa: S301 -- our own
        assert (str(copy), copy.can_retry) == (str(error), False)

    with_client(test, Leader("lost", "lost"))


@pytest.mark.parametrize("once", [None, "job"])
def test_retries_end_with_the_client(once):
    async def test(cluster):
        error = await unknown(AsyncClient(cluster, SETTINGS).incr("n", once=once))
        await cluster.close()
        assert ((await unknown(error.retry())).can_retry, error.can_retry) == (False, False)

    with_client(test, ReadableLeader("lost", "lost"))
