"""Calls that meet an outage longer than every timeout, or the first call after one."""

import asyncio
import socket

import pytest

from tests.client.lab import NOT_LEADER, ReadableLeader, with_client
from tests.support.cluster_lab import run
from tests.support.hosted import Hosted
from tests.support.recorder import DEADLINE_S
from tfraft import AsyncClient, OutcomeUnknown, aconnect
from tfraft.client.settings import CallSettings
from tfraft.node.settings import NodeSettings


class Failing(ReadableLeader):
    """During a `failure`, it keeps requests for later. If it has "stopped", it refuses all but the first."""

    failure = ""

    def __init__(self):
        super().__init__()
        self.sessions.set_version(self.sessions.newest_version)
        self.kept = []

    def request(self, request, on_answer):
        if not self.failure:
            super().request(request, on_answer)
        elif self.failure == "stopped" and self.kept:
            on_answer(NOT_LEADER)
        else:
            self.kept.append(request)


@pytest.mark.parametrize("failure", ["frozen", "stopped"])
@pytest.mark.parametrize("patience_s", [1, 20], ids=["cancelled", "timed out"])
@pytest.mark.parametrize("late_s", [0, 5], ids=["pop arrives first", "pop arrives last"])
def test_blocking_pop_loses_no_job_in_a_long_outage(failure, patience_s, late_s):
    """The sleeps take virtual time."""
    leader = Failing()

    async def test(cluster):
        client, cluster.has_waiters = AsyncClient(cluster, CallSettings()), True
        await client.rpush("jobs", "job")
        leader.failure = failure
        with pytest.raises((OutcomeUnknown, TimeoutError)):
            await asyncio.wait_for(client.blpop("jobs"), patience_s)
        await asyncio.sleep(25)
        leader.failure = ""
        await asyncio.sleep(late_s)
        leader.request(leader.kept[0], lambda answer: None)
        await asyncio.sleep(5)
        assert await client.lrange("jobs", 0, -1) == [b"job"]

    with_client(test, leader)


def test_write_is_executed_once_if_its_connection_and_session_have_ended_while_the_event_loop_did_not_run():
    async def main():
        async with Hosted("n1", settings=NodeSettings(max_sessions=1)) as hosted:
            await hosted.leader()
            client, other = [await aconnect(hosted.addresses[0], timeout_s=DEADLINE_S) for _ in range(2)]
            async with client, other:
                await client.incr("n")
                await other.incr("n")
                client.cluster._peer("n1")._link._transport.get_extra_info("socket").shutdown(socket.SHUT_RDWR)
                client.cluster.clock = lambda clock=client.cluster.clock: clock() + 60
                assert await client.incr("n") == 3

    run(main())
