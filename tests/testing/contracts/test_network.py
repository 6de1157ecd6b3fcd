"""The contract of Server and PeerConnection, for each of our networks, and what only ours promise."""

import asyncio

import pytest

from tests.support.recorder import Recorder, eventually
from tests.support.systems import IS_WINE
from tests.testing.contracts.networks import NETWORKS
from tfraft.adapters.network.grpc import server as grpc
from tfraft.adapters.network.links import Links
from tfraft.core.requests import Answer, AnswerStatus, ClientQuery
from tfraft.errors import TfRaftError
from tfraft.ports import PeerConnection
from tfraft.testing.contracts import NetworkContract
from tfraft.testing.contracts.network import connected, started, unused_address
from tfraft.testing.contracts.traffic import ANSWERS, REQUESTS, heartbeat
from tfraft.trace import step


def skip_large_grpc_messages_under_wine(network):
    if IS_WINE and network.connect is grpc.connect:
        pytest.skip("a limit of Wine: gRPC aborts when a socket takes only part of a large message")


class TestOurs(NetworkContract):
    @pytest.fixture(params=NETWORKS, autouse=True)
    def network(self, request):
        self._network = request.param()
        yield self._network
        self._network.end()

    def server(self, address):
        return self._network.server(address) if address else self._network.server()

    def connect(self, server_id, address):
        return self._network.connect(server_id, address)

    def run(self, scenario):
        self._network.run(scenario)

    def test_a_command_of_8_mib_arrives(self, network):
        skip_large_grpc_messages_under_wine(network)
        super().test_a_command_of_8_mib_arrives()

    def test_a_batch_gets_all_answers_in_order_even_if_they_are_large(self, network):
        skip_large_grpc_messages_under_wine(network)
        super().test_a_batch_gets_all_answers_in_order_even_if_they_are_large()

    def test_a_message_to_a_stopped_server_is_dropped(self) -> None:
        async def scenario() -> None:
            address = await unused_address(self)
            peer = self.connect("n2", address)
            peer.send(heartbeat(1))
            assert (await peer.request(ClientQuery(b"now it was dropped"), 20)).status is AnswerStatus.NOT_LEADER
            await asyncio.sleep(0.02)
            peer.send(heartbeat(2))
            received = Recorder()
            server = await started(self, received, address)
            await eventually(lambda: received.messages, meanwhile=lambda: peer.send(heartbeat(3)))
            assert received.messages[0] == heartbeat(3)
            await peer.close()
            await server.stop()

        self.run(scenario())

    def test_the_error_for_an_address_in_use_says_so(self):
        async def scenario():
            server = await started(self, Recorder())
            with pytest.raises(TfRaftError, match=r"already|in use"):
                await started(self, Recorder(), server.address)
            await server.stop()

        self.run(scenario())

    @pytest.mark.ci
    def test_a_full_queue_drops_new_messages(self, network):
        async def scenario() -> None:
            received = Recorder()
            async with connected(self, received) as (_, peer):
                for number in range(network.max_waiting_messages + 1_000):
                    peer.send(heartbeat(number))
                last = heartbeat(10**9)
                await eventually(lambda: last in received.messages[-1:], meanwhile=lambda: peer.send(last))
                kept = [message for message in received.messages if message != last]
                assert kept == [heartbeat(number) for number in range(network.max_waiting_messages)]

        network.run(scenario())

    def test_a_blocked_link_loses_messages_in_one_direction_only_until_it_is_cleared(self, network):
        async def scenario() -> None:
            links = Links("n1")
            blocked, open_ = Recorder(answer=lambda _: ANSWERS[0]), Recorder()
            servers = [await started(self, blocked), await started(self, open_)]
            connect = links.wrap(network.connect)
            peers = [connect("n2", servers[0].address), connect("n3", servers[1].address)]
            links.set_faults(step.Network(cuts=[("n1", "n2")]))
            for peer in peers:
                peer.send(heartbeat(1))
            assert await peers[0].request(REQUESTS[0], 0.05) == Answer(AnswerStatus.NOT_LEADER)
            await open_.until(lambda: open_.messages)
            links.set_faults(step.Network())
            peers[0].send(heartbeat(2))
            await blocked.until(lambda: blocked.messages)
            assert blocked.messages == [heartbeat(2)]
            assert await peers[0].request(REQUESTS[0], 20) == ANSWERS[0]
            assert blocked.requests == REQUESTS[:1]
            for closing in [*(peer.close() for peer in peers), *(server.stop() for server in servers)]:
                await closing

        network.run(scenario())

    @pytest.mark.ci
    def test_a_delayed_link_is_slow_and_keeps_the_order(self, network):
        async def scenario() -> None:
            links = Links("n1")
            received = Recorder(answer=lambda _: ANSWERS[0])
            server = await started(self, received)
            peer: PeerConnection = links.wrap(network.connect)("n2", server.address)
            now = asyncio.get_running_loop().time
            begin = now()
            links.set_faults(step.Network(injected=[step.InjectedFault("slow", ("n2",), 0.2)]))
            sent = [heartbeat(number) for number in range(5)]
            for message in sent:
                peer.send(message)
            await received.until(lambda: len(received.messages) == 5)
            assert round(now() - begin, 3) >= 0.2
            assert received.messages == sent
            begin = now()
            assert await peer.request(REQUESTS[0], 20) == ANSWERS[0]
            assert round(now() - begin, 3) >= 0.2
            await peer.close()
            await server.stop()

        network.run(scenario())
