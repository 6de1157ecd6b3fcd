"""A closed client raises an error that ends retry loops."""

import asyncio
import runpy
from inspect import isawaitable

import pytest

from tests.client.test_locks import LONG_S, cluster
from tests.support.cluster_lab import run, until
from tests.support.project import ROOT
from tests.support.systems import TAKES_SECONDS
from tfraft import ClientClosed, MemoryCluster, Replicated, Unavailable, command, connect

pytestmark = TAKES_SECONDS


class Bell(Replicated):
    @command
    def ring(self) -> None: ...


def first_of(items):
    return anext(items, "the end") if hasattr(items, "__anext__") else next(items, "the end")


CALLS = {
    "read": lambda client: client.get("a"),
    "write": lambda client: client.incr("a", once="key"),
    "pipeline": lambda client: client.pipeline().execute(),
    "transaction": lambda client: client.transact(print),
    "lock": lambda client: client.lock("a").acquire(),
    "owner": lambda client: client.lock("a").owner(),
    "campaign": lambda client: client.election("a").campaign(),
    "leader": lambda client: client.election("a").leader(),
    "holders": lambda client: client.holders(),
    "watch": lambda client: client.watch("*").start(),
    "method": lambda client: Bell.using(client).ring(),
}


ENDING = {
    "observe": lambda client: first_of(client.election("a").observe()),
    "observe_holders": lambda client: first_of(client.observe_holders()),
}
AWAITED = {
    **CALLS,
    **ENDING,
    "watch.get": lambda client: client.watch("*").get(),
    "apply": lambda client: client.cluster.apply(b""),
    "apply_all": lambda client: client.cluster.apply_all([b""]),
    "query": lambda client: client.cluster.query(b""),
    "query_all": lambda client: client.cluster.query_all([b""]),
}


async def closed_client(is_blocking=False):
    async with cluster() as (hosted, client):
        if is_blocking:
            client = await asyncio.to_thread(connect, hosted.addresses)
            await asyncio.to_thread(client.close)
    return client


async def call_after_close(call, is_blocking):
    result = call(await closed_client(is_blocking))
    return await result if isawaitable(result) else result


@pytest.mark.parametrize("is_blocking", [False, True])
@pytest.mark.parametrize("call", CALLS.values(), ids=CALLS)
def test_call_after_close_raises_client_closed_as_a_kind_of_unavailable(call, is_blocking):
    with pytest.raises(Unavailable) as raised:
        run(call_after_close(call, is_blocking))
    assert raised.type is ClientClosed


@pytest.mark.parametrize("is_blocking", [False, True])
@pytest.mark.parametrize("call", ENDING.values(), ids=ENDING)
def test_iterator_of_a_closed_client_is_empty(call, is_blocking):
    assert run(call_after_close(call, is_blocking)) == "the end"


@pytest.mark.parametrize("is_blocking", [False, True])
def test_closed_client_still_queues_commands(is_blocking):
    run(closed_client(is_blocking)).pipeline().set("a", 1)


@pytest.mark.parametrize("call", AWAITED.values(), ids=AWAITED)
async def test_awaited_call_after_close_can_be_cancelled(call):
    client = await closed_client()
    with pytest.raises(TimeoutError):
        async with asyncio.timeout(0):
            await call(client)


def test_loop_of_the_cron_example_ends_with_its_client():
    run_jobs = runpy.run_path(str(ROOT / "examples" / "cron" / "cron.py"))["run_jobs"]

    async def main():
        async with cluster() as (_, client):
            task = asyncio.create_task(run_jobs(client, 0.01, LONG_S))
            await until(lambda: client.llen("cron:reports"))
        with pytest.raises(ClientClosed):
            await task

    run(main())


async def test_get_of_an_ended_watch_keeps_returning_none():
    async with cluster() as (_, client):
        watcher = client.watch("*")
    assert [await watcher.get(), await watcher.get()] == [None, None]


def test_get_of_an_ended_blocking_watch_keeps_returning_none():
    with MemoryCluster(1).blocking() as client:
        watcher = client.watch("*")
    assert [watcher.get(), watcher.get()] == [None, None]
