"""Calls that meet an outage longer than every timeout, or the first call after one."""

import asyncio
import socket

import pytest

from tests.client.lab import NOT_LEADER, ReadableLeader, blocking_client, with_client
from tests.support.hosted import Hosted
from tests.support.recorder import DEADLINE_S
from tfraft import AsyncClient, OutcomeUnknown, Unavailable, aconnect
from tfraft.client import background
from tfraft.client.sending import routing
from tfraft.client.settings import CallSettings
from tfraft.node.settings import NodeSettings
from tfraft.store import codec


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


async def test_write_is_executed_once_if_its_connection_and_session_have_ended_while_the_event_loop_did_not_run():
    async with Hosted("n1", settings=NodeSettings(max_sessions=1)) as hosted:
        await hosted.leader()
        client, other = [await aconnect(hosted.addresses[0], timeout_s=DEADLINE_S) for _ in range(2)]
        async with client, other:
            await client.incr("n")
            await other.incr("n")
            client.cluster._peer("n1")._link._transport.get_extra_info("socket").shutdown(socket.SHUT_RDWR)
            client.cluster.clock = lambda clock=client.cluster.clock: clock() + 60
            assert await client.incr("n") == 3


def test_pop_whose_thread_is_interrupted_before_it_takes_the_reply_loses_no_job(monkeypatch):
    monkeypatch.setattr(routing, "LAST_WRITES_S", DEADLINE_S)
    leader, result = Failing(), background._Handover.result

    def interrupted(handover):
        result(handover)
        raise InterruptedError

    with blocking_client(leader, CallSettings(DEADLINE_S)) as client, monkeypatch.context() as patch:
        client.rpush("jobs", "first", "second")
        client._async_client.cluster.has_waiters = True
        client.blpop("jobs")
        patch.setattr(background._Handover, "result", interrupted)
        with pytest.raises(InterruptedError):
            client.blpop("jobs")
    assert leader.sessions.query(codec.encode([b"LRANGE", b"jobs", b"0", b"-1"])) == b"*1\r\n$6\r\nsecond\r\n"


def test_pop_at_a_frozen_server_ends_soon_after_its_deadline():
    class Freezing(Failing):
        def _write(self, request, on_answer):
            super()._write(request, on_answer)
            self.failure = "frozen"

    async def test(cluster):
        client, cluster.has_waiters = AsyncClient(cluster, CallSettings(50)), True
        with pytest.raises(Unavailable):
            await asyncio.wait_for(client.with_deadline(10).blpop("jobs"), 30)

    with_client(test, Freezing())


def test_call_after_its_deadline_blames_no_server():
    async def test(cluster):
        with pytest.raises(Unavailable, match="the deadline has passed"):
            await AsyncClient(cluster, CallSettings()).with_deadline(0).incr("n")

    with_client(test, Failing())
