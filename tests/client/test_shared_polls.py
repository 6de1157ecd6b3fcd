"""Watchers of one client share a poll if they would send the same one."""

import asyncio
import os
from contextlib import asynccontextmanager

import pytest

from tfraft import AsyncClient, Consistency, Refused, Unavailable
from tfraft.client.sending.routing import ClusterClient
from tfraft.client.settings import CallSettings
from tfraft.core.requests import Answer, AnswerStatus

pytestmark = pytest.mark.virtual_time


class Server:
    """Holds each poll until the test answers it."""

    def __init__(self):
        self.polls = []

    async def request(self, request, timeout_s):
        answer = asyncio.get_running_loop().create_future()
        self.polls.append(answer)
        try:
            return await answer
        finally:
            self.polls.remove(answer)

    async def close(self):
        for poll in self.polls:
            poll.set_result(Answer(AnswerStatus.TIMEOUT))

    def report(self, revision):
        """Answer the only poll with a change of k."""
        (poll,) = self.polls
        row = b"*5\r\n:%d\r\n+changed\r\n$1\r\nk\r\n+string\r\n$1\r\nv\r\n" % revision
        poll.set_result(Answer(AnswerStatus.OK, b"*4\r\n$1\r\nc\r\n:%d\r\n*1\r\n*1\r\n%b:-1\r\n" % (revision, row)))


@asynccontextmanager
async def connected():
    server = Server()
    async with ClusterClient(lambda server_id, address: server, {"n1": "n1:1"}) as cluster:
        yield server, AsyncClient(cluster, CallSettings(), close=cluster.close)


async def begin_polls(*watchers):
    for watcher in watchers:
        assert await watcher.get(0.01) is None
    return watchers


def three_watchers(client):
    return begin_polls(*(client.watch("k", since=1) for _ in range(3)))


async def test_one_poll_brings_a_change_to_all_watchers_at_its_position():
    async with connected() as (server, client):
        watchers = await three_watchers(client)
        server.report(2)
        assert [(await watcher.get()).revision for watcher in watchers] == [2, 2, 2]


@pytest.mark.parametrize(
    "watch",
    [
        lambda client: client.watch("other", since=1),
        lambda client: client.watch("k", since=2),
        lambda client: client.reading(Consistency.FOLLOWER).watch("k", since=1),
        lambda client: client.using(CallSettings(timeout_s=1.0)).watch("k", since=1),
    ],
    ids=["pattern", "revision", "consistency", "timeout"],
)
async def test_watchers_that_differ_poll_separately(watch):
    async with connected() as (server, client):
        await begin_polls(client.watch("k", since=1), watch(client))
        assert len(server.polls) == 2


async def test_watch_does_not_start_with_a_poll_that_was_sent_earlier():
    async with connected() as (server, client):
        await begin_polls(client.watch("k", initial=True), client.watch("k", initial=True))
        assert len(server.polls) == 2


async def test_late_watcher_sends_an_answered_poll_again():
    async with connected() as (server, client):
        first, *_others = await three_watchers(client)
        server.report(2)
        await first.get()
        await begin_polls(client.watch("k", since=1))
        assert len(server.polls) == 1


async def test_slow_watcher_holds_up_no_other_and_misses_nothing():
    async with connected() as (server, client):
        fast, slow, _ = await three_watchers(client)
        for revision in (2, 3):
            server.report(revision)
            assert (await fast.get()).revision == revision
            await begin_polls(fast)
        assert (await slow.get()).revision == 2


async def test_poll_goes_on_when_the_watcher_that_sent_it_is_closed():
    async with connected() as (server, client):
        first, second, _ = await three_watchers(client)
        await first.close()
        server.report(2)
        assert (await second.get()).revision == 2


async def test_closing_wakes_a_watcher_whose_poll_goes_on():
    async with connected() as (_, client):
        first, *_others = await three_watchers(client)
        change, _ = await asyncio.gather(first.get(), first.close())
        assert change is None


async def test_poll_ends_with_its_last_watcher():
    async with connected() as (server, client):
        for watcher in await three_watchers(client):
            await watcher.close()
        assert server.polls == []


async def test_refusal_of_a_poll_is_raised_by_each_of_its_watchers():
    async with connected() as (server, client):
        watchers = await three_watchers(client)
        server.polls[0].set_result(Answer(AnswerStatus.REFUSED, reason="the user was removed"))
        for watcher in watchers:
            with pytest.raises(Refused, match="removed"):
                await watcher.get()


async def test_forked_child_does_not_wait_for_a_poll_of_its_parent(monkeypatch):
    async with connected() as (_, client):
        await three_watchers(client)
        with monkeypatch.context() as patch:
            patch.setattr(os, "getpid", lambda: 0)
            with pytest.raises(Unavailable, match="fork"):
                await client.watch("k", since=1).get(0.01)
