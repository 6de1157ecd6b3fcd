"""The client logs what it cannot raise."""

import asyncio

from tests.client.test_locks import KEY, LONG_S, cluster
from tests.support.cluster_lab import run
from tests.support.recorder import eventually
from tests.support.systems import TAKES_SECONDS
from tfraft.client import watchers

pytestmark = TAKES_SECONDS


def warnings_in(caplog):
    return [record.getMessage() for record in caplog.records if record.name.startswith("tfraft.client")]


async def test_only_a_lost_lease_is_logged(caplog):
    async with cluster() as (_, client):
        await client.lock("ends with its client", LONG_S).acquire()
        async with client.lock("released", LONG_S), client.lock("a", LONG_S) as lease:
            await client.delete(KEY)
            await lease.lost()
    expected = f"the lease of '{KEY}' (token {lease.token}) is lost: another client may hold the lock"
    assert warnings_in(caplog) == [expected]


def test_watch_logs_the_beginning_and_the_end_of_an_outage(caplog, monkeypatch):
    monkeypatch.setattr(watchers, "LOST_AFTER_S", 0.0)

    async def main():
        async with cluster() as (hosted, client), client.watch("a*") as watcher:
            change = asyncio.create_task(watcher.get())
            await hosted.stop("n1")
            await eventually(lambda: warnings_in(caplog))
            (await hosted.start("n1")).raft.skip_first_timeout()
            await eventually(lambda: len(warnings_in(caplog)) == 2)
        await change

    run(main())
    assert warnings_in(caplog) == [
        "the watch of 'a*' has lost the cluster, and keeps trying",
        "the watch of 'a*' has regained the cluster",
    ]
