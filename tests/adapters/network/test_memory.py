"""What the network inside one process guarantees beyond the contract of all networks."""

import asyncio
from functools import partial

import pytest

from tests.support.recorder import Recorder, run, vote
from tfraft.adapters.network.memory import MemoryNetwork, MemoryServer
from tfraft.core.messages import Message
from tfraft.core.requests import Answer, AnswerStatus, ClientRequest
from tfraft.errors import SettingError
from tfraft.ports import OnReply


async def test_memory_networks_are_independent() -> None:
    networks = [MemoryNetwork(), MemoryNetwork()]
    handlers = [Recorder(), Recorder()]
    for network, handler in zip(networks, handlers, strict=True):
        server = MemoryServer()
        network.add("n1", server)
        await server.start(handler)
    networks[0].peer("n1").send(vote(1))
    networks[1].peer("n1").send(vote(2))
    for term, handler in enumerate(handlers, 1):
        await handler.until(partial(len, handler.messages))
        assert handler.messages == [vote(term)]
    assert (await MemoryNetwork().peer("n1").request(ClientRequest(b""), 9)).status is AnswerStatus.NOT_LEADER


async def test_messages_of_one_loop_turn_are_delivered_together_without_copies() -> None:
    """All messages that a node sends in one turn arrive in one turn, which is how batches form."""
    network, server, received = MemoryNetwork(), MemoryServer(), Recorder()
    network.add("n2", server)
    await server.start(received)
    sent = [vote(term) for term in range(3)]
    network.peer("n2").send(sent[0])
    for message in sent[1:]:
        network.connect("whoever", "n2").send(message)
    await asyncio.sleep(0)
    assert [id(message) for message in received.messages] == [id(message) for message in sent]


async def test_server_stopped_by_a_message_handles_no_further_ones() -> None:
    class StopsAtOnce(Recorder):
        def receive(self, message: Message, on_reply: OnReply | None = None) -> None:
            super().receive(message, on_reply)
            with pytest.raises(StopIteration):
                server.stop().send(None)

    server = MemoryServer()

    network, received = MemoryNetwork(), StopsAtOnce()
    network.add("n2", server)
    await server.start(received)
    for term in range(3):
        network.peer("n2").send(vote(term))
    await asyncio.sleep(0)
    assert received.messages == [vote(0)]


async def test_expired_request_is_not_delivered_after_it_was_answered() -> None:
    network, server, received = MemoryNetwork(), MemoryServer(), Recorder()
    network.add("n2", server)
    await server.start(received)
    asked = asyncio.create_task(network.peer("n2").request(ClientRequest(b""), 9))
    await asyncio.sleep(0)
    asked.cancel()
    await asyncio.wait([asked])
    assert received.requests == []
    await server.stop()


def test_memory_server_without_a_network_does_not_start() -> None:
    with pytest.raises(SettingError, match="added to a MemoryNetwork"):
        run(MemoryServer().start(Recorder()))


async def test_server_name_can_be_reused_after_the_server_has_stopped() -> None:
    network, first, second = MemoryNetwork(), MemoryServer(), MemoryServer()
    network.add("NODE", first)
    assert first.address == "NODE"
    await first.start(Recorder())
    assert first.running
    with pytest.raises(SettingError, match="NODE already runs"):
        network.add("NODE", second)
    await first.stop()
    network.add("NODE", second)
    await second.start(Recorder(answer=lambda _: Answer(AnswerStatus.OK)))
    assert (await network.peer("NODE").request(ClientRequest(b""), 9)).status is AnswerStatus.OK
    await second.stop()
