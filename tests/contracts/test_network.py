"""Contract tests for every network: start, stop and reconnection (`Server` and `PeerConnection` in ports.py)."""

from functools import partial

import pytest

from tests.contracts.networks import Network, connected, started, unused_address
from tests.contracts.traffic import ANSWERS, REQUESTS, heartbeat
from tests.support.recorder import Recorder, eventually
from tfraft.core.requests import Answer, AnswerStatus
from tfraft.errors import TfRaftError


def test_a_connection_reconnects_after_the_server_has_restarted_at_the_same_address(network: Network) -> None:
    async def scenario() -> None:
        first = Recorder()
        server = await started(network, first)
        peer = network.connect("n2", server.address)
        peer.send(heartbeat(1))
        await first.until(lambda: first.messages)
        await server.stop()
        peer.send(heartbeat(2))

        second = Recorder(answer=lambda _: ANSWERS[0])
        server = await started(network, second, server.address)
        await eventually(lambda: second.messages, meanwhile=lambda: peer.send(heartbeat(3)))
        assert (await peer.request(REQUESTS[0], 20)) == ANSWERS[0]
        assert first.messages == [heartbeat(1)]
        await peer.close()
        await server.stop()

    network.run(scenario())


def test_a_stopped_server_can_start_again(network: Network) -> None:
    async def scenario() -> None:
        received = Recorder()
        server = await started(network, Recorder())
        address = server.address
        await server.stop()
        await server.start(received)
        assert server.address == address
        peer = network.connect("n2", address)
        peer.send(heartbeat())
        await received.until(lambda: received.messages)
        await peer.close()
        await server.stop()

    network.run(scenario())


def test_a_connection_can_be_closed_twice_and_sends_nothing_afterwards(network: Network) -> None:
    async def scenario() -> None:
        received = Recorder(answer=lambda _: ANSWERS[0])
        server = await started(network, received)
        peer, other = network.connect("n2", server.address), network.connect("n2", server.address)
        peer.send(heartbeat(1))
        await received.until(lambda: received.messages)
        await peer.close()
        await peer.close()
        peer.send(heartbeat(2))
        assert await peer.request(REQUESTS[0], 20) == Answer(AnswerStatus.NOT_LEADER)
        other.send(heartbeat(3))
        await received.until(lambda: heartbeat(3) in received.messages)
        assert received.messages == [heartbeat(1), heartbeat(3)]
        assert received.requests == []
        await other.close()
        await server.stop()

    network.run(scenario())


def test_an_unused_connection_can_be_closed_and_sends_nothing_afterwards(network: Network) -> None:
    async def scenario() -> None:
        peer = network.connect("n2", await unused_address(network))
        await peer.close()
        peer.send(heartbeat())

    network.run(scenario())


def test_a_server_can_be_stopped_twice_and_receives_nothing_afterwards(network: Network) -> None:
    async def scenario() -> None:
        received = Recorder()
        async with connected(network, received) as (server, peer):
            peer.send(heartbeat(1))
            await received.until(lambda: received.messages)
            await server.stop()
            await server.stop()
            peer.send(heartbeat(2))
            assert (await peer.request(REQUESTS[0], 20)).status in (AnswerStatus.NOT_LEADER, AnswerStatus.TIMEOUT)
            assert received.messages == [heartbeat(1)]
            assert received.requests == []

    network.run(scenario())


def test_a_server_that_never_started_can_be_stopped(network: Network) -> None:
    network.run(network.server().stop())


def test_an_address_is_in_use_while_its_server_runs_and_free_afterwards(network: Network) -> None:
    async def scenario() -> None:
        server = await started(network, Recorder())
        with pytest.raises(TfRaftError, match=r"already|in use"):
            await started(network, Recorder(), server.address)
        await server.stop()
        await (await started(network, Recorder(), server.address)).stop()

    network.run(scenario())


def test_each_server_in_a_process_receives_only_its_own_messages(network: Network) -> None:
    async def scenario() -> None:
        handlers = [Recorder() for _ in range(3)]
        servers = [await started(network, handler) for handler in handlers]
        peers = [network.connect(f"n{number}", server.address) for number, server in enumerate(servers)]
        for number, peer in enumerate(peers):
            peer.send(heartbeat(number))
        for number, handler in enumerate(handlers):
            await handler.until(partial(len, handler.messages))
            assert handler.messages == [heartbeat(number)]
        for closing in [*(peer.close() for peer in peers), *(server.stop() for server in servers)]:
            await closing

    network.run(scenario())
