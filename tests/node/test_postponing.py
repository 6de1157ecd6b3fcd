"""Reads are not executed while their client has many unsent replies."""

import asyncio

import pytest

from tests.adapters.network.tcp_lab import hello, on_each_loop, raw_connection
from tests.support.hosted import Hosted
from tests.support.node_lab import Lab
from tests.support.recorder import DEADLINE_S, eventually
from tfraft import aconnect
from tfraft.adapters.network import sockets
from tfraft.adapters.network.tcp.frames import FrameKind, frame
from tfraft.adapters.network.tcp.requests import read_part, write_request
from tfraft.adapters.network.wire.identity import Claim
from tfraft.core.configuration import Configuration
from tfraft.core.requests import AnswerStatus, Caller, ClientBatch, ClientQuery, ClientRequest
from tfraft.node import batch
from tfraft.node.postponing import MAX_UNSENT_BYTES, POSTPONED
from tfraft.store import codec
from tfraft.store.store import Store

GET = ClientQuery(codec.encode([b"GET", b"k"]))
LARGE = bytes(MAX_UNSENT_BYTES // 4)


def leader_with_a_large_value():
    lab = Lab(Configuration.of({"a": "a:1"}))
    lab.time_out()
    lab.saved()
    lab.ask(ClientRequest(codec.encode([b"SET", b"k", LARGE])))
    while lab.disk.saves:
        lab.saved()
    lab.answers.clear()
    return lab


@pytest.mark.parametrize("read", [GET, ClientBatch((GET, GET))], ids=["alone", "batch"])
def test_read_of_a_client_without_room_is_postponed(read):
    lab = leader_with_a_large_value()
    lab.node.request(read.read_from(Caller(lambda: True)), lab.answers.append)
    lab.loop.run()
    assert lab.answers == [POSTPONED]


def test_only_the_first_large_reads_of_a_batch_are_executed():
    lab = leader_with_a_large_value()
    lab.node.request(ClientBatch((GET,) * 6, caller=Caller(lambda: False)), lab.answers.append)
    lab.loop.run()
    assert [one.status for one in lab.answers[0].answers] == [AnswerStatus.OK] * 4 + [AnswerStatus.NOT_LEADER] * 2


@pytest.mark.ci
@on_each_loop
@pytest.mark.parametrize("claim", [None, Claim("", "n2", "")], ids=["client", "follower"])
async def test_reads_are_executed_only_as_fast_as_the_client_takes_their_replies(loop_factory, claim, monkeypatch):
    monkeypatch.setattr(sockets, "KEEPALIVE_IDLE_S", 60)  # Otherwise a client that reads nothing for 4 s is dropped.
    count, executed, query_at = 60, [], Store.query_at
    monkeypatch.setattr(Store, "query_at", lambda *args: executed.append(1) or query_at(*args))

    async with Hosted("n1") as hosted, await aconnect(hosted.address("n1"), timeout_s=DEADLINE_S) as client:
        await client.set("k", LARGE)
        executed.clear()
        async with raw_connection(hosted.address("n1")) as wire:
            requests = [frame(FrameKind.REQUEST, write_request(number, GET)) for number in range(count)]
            await wire.send_all(hello(claim), *requests)
            await eventually(lambda: executed)
            await client.exists("k")  # It is confirmed after the others.
            assert len(executed) < count / 2
            assert (await wire.receive_frame())[0] == FrameKind.WELCOME
            answered = 0
            while answered < count:
                part, is_last = read_part((await wire.receive_frame())[1])
                assert all(answer.response for answer in part.answers)
                answered += is_last
            assert len(executed) == count + 1


async def test_python_client_gets_all_replies_of_reads_that_had_no_room(monkeypatch):
    monkeypatch.setattr(batch, "MAX_UNSENT_BYTES", 1)
    values = [b"%d" % number for number in range(10)]

    async with Hosted("n1") as hosted, await aconnect(hosted.address("n1"), timeout_s=DEADLINE_S) as client:
        await client.mset(dict(zip(values, values, strict=True)))
        async with client.pipeline(transaction=False) as pipeline:
            queued = [pipeline.get(key) for key in values]
        assert [one.result for one in queued] == values
        assert await asyncio.gather(*map(client.get, values)) == values
