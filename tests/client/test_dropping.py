"""A client that is dropped without `close` is closed, with a warning, once nothing can use it."""

import asyncio
import gc
import threading

import pytest

from tests.support.cluster_lab import until
from tests.support.hosted import Hosted
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import eventually
from tfraft import aconnect, connect


def collect(clients):
    """The thread of a blocking client holds the last call for a moment after it has passed on the result."""

    def has_warned():
        gc.collect()
        return any("unclosed client of tf-raft" in str(warning.message) for warning in seen)

    with pytest.warns(ResourceWarning) as seen:  # noqa: PT031 -- either may free it
        clients.clear()
        eventually(has_warned, "the warning")


async def test_a_dropped_blocking_client_ends_its_thread():
    def use(address):
        before = set(threading.enumerate())
        clients = [connect(address, timeout_s=DEADLINE_S)]
        clients[0].set("k", 1)
        (thread,) = (one for one in set(threading.enumerate()) - before if one.name == "tf-raft client")
        collect(clients)
        thread.join(DEADLINE_S)
        assert not thread.is_alive()

    async with Hosted("n1") as hosted:
        await asyncio.to_thread(use, hosted.addresses[0])


async def test_a_dropped_client_for_asyncio_ends_its_tasks():
    async with Hosted("n1") as hosted:
        before = asyncio.all_tasks()
        clients = [await aconnect(hosted.addresses[0], timeout_s=DEADLINE_S)]
        await clients[0].set("k", 1)
        assert asyncio.all_tasks() - before
        collect(clients)
        await until(lambda: asyncio.sleep(0, asyncio.all_tasks() <= before))


async def test_a_lease_keeps_the_connection_of_a_dropped_client():
    async with Hosted("n1") as hosted:
        client = await aconnect(hosted.addresses[0], timeout_s=DEADLINE_S)
        lease, close = await client.with_timeout(DEADLINE_S).lock("a", 3600).acquire(), client._close
        del client
        gc.collect()
        async with await aconnect(hosted.addresses[0], timeout_s=DEADLINE_S) as other:
            assert (await other.lock("a").owner()).token == lease.token
        assert not lease.lost()
        await close()
