"""A closed client raises an error that ends retry loops."""

import asyncio
import runpy
from inspect import isawaitable

import pytest

from tests.client.test_locks import LONG_S, cluster
from tests.support.cluster_lab import run, until
from tests.support.project import ROOT
from tests.support.systems import TAKES_SECONDS
from tfraft import ClientClosed, Replicated, command, connect

pytestmark = TAKES_SECONDS


class Bell(Replicated):
    @command
    def ring(self) -> None: ...


def first_of(items):
    return anext(items) if hasattr(items, "__anext__") else next(items)


CALLS = {
    "read": lambda client: client.get("a"),
    "write": lambda client: client.incr("a", once="key"),
    "pipeline": lambda client: client.pipeline().execute(),
    "transaction": lambda client: client.transact(print),
    "lock": lambda client: client.lock("a").acquire(),
    "owner": lambda client: client.lock("a").owner(),
    "campaign": lambda client: client.election("a").campaign(),
    "leader": lambda client: client.election("a").leader(),
    "observe": lambda client: first_of(client.election("a").observe()),
    "holders": lambda client: first_of(client.observe_holders()),
    "watch": lambda client: client.watch("*"),
    "method": lambda client: Bell.using(client).ring(),
}


@pytest.mark.parametrize("is_blocking", [False, True])
@pytest.mark.parametrize("call", CALLS.values(), ids=CALLS)
def test_call_after_close_raises_client_closed(call, is_blocking):
    async def complete(client):
        result = call(client)
        if isawaitable(result):
            await result

    async def main():
        async with cluster() as (hosted, client):
            if is_blocking:
                client = await asyncio.to_thread(connect, hosted.addresses)
                await asyncio.to_thread(client.close)
        with pytest.raises(ClientClosed):
            await complete(client)

    run(main())


def test_loop_of_the_cron_example_ends_with_its_client():
    run_jobs = runpy.run_path(str(ROOT / "examples" / "cron" / "cron.py"))["run_jobs"]

    async def main():
        async with cluster() as (_, client):
            task = asyncio.create_task(run_jobs(client, 0.01, LONG_S))
            await until(lambda: client.llen("cron:reports"))
        with pytest.raises(ClientClosed):
            await task

    run(main())


def test_watch_reports_the_closing_once_and_then_raises():
    async def main():
        async with cluster() as (_, client):
            watcher = client.watch("*")
        assert await watcher.get(5) is None
        with pytest.raises(ClientClosed):
            await watcher.get(5)

    run(main())
