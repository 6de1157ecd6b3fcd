"""The contract of the ports Server and PeerConnection: the tests that every network adapter must pass."""

import asyncio
from collections.abc import AsyncIterator, Callable, Coroutine
from contextlib import asynccontextmanager
from dataclasses import replace
from functools import partial, wraps
from itertools import cycle
from typing import Any

import pytest

from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.core.messages import AppendEntries, InstallSnapshot, Message
from tfraft.core.requests import Answer, AnswerStatus, ClientBatch, ClientQuery, ClientRequest
from tfraft.errors import TfRaftError
from tfraft.ports import PeerConnection, Server
from tfraft.testing.contracts.traffic import ANSWERS, MESSAGES, REQUESTS, heartbeat
from tfraft.testing.recorder import DEADLINE_S, Recorder, eventually

PENDING_REQUEST_S = DEADLINE_S / 2
"""How long a request may take to end after its server or its connection has closed."""


async def started(network: NetworkContract, handler: Recorder, address: str = "") -> Server:
    """Create and start a server that passes what it receives to `handler`."""
    server = network.server(address)
    await server.start(handler)
    return server


async def unused_address(network: NetworkContract) -> str:
    """An address without a server: one has just stopped there."""
    server = await started(network, Recorder())
    await server.stop()
    return server.address


@asynccontextmanager
async def connected(network: NetworkContract, handler: Recorder) -> AsyncIterator[tuple[Server, PeerConnection]]:
    """A running server and a connection to it; both are closed at the end."""
    server = await started(network, handler)
    peer = network.connect("n2", server.address)
    try:
        yield server, peer
    finally:
        await peer.close()
        await server.stop()


async def expect_timeout(request: asyncio.Task[Answer], method: str) -> None:
    """Fail, with the rule, unless the call of `method` has ended this pending request."""
    rule = f"{method} must end each pending request at once, with Answer(AnswerStatus.TIMEOUT)"
    await asyncio.wait([request], timeout=PENDING_REQUEST_S)
    if not request.done():
        request.cancel()
        pytest.fail(f"{rule}, but one is still waiting after {PENDING_REQUEST_S:g} s")
    if request.cancelled():
        pytest.fail(f"{rule}, but one was cancelled")
    assert request.result() == Answer(AnswerStatus.TIMEOUT), rule


def replicating(messages: list[Message]) -> list[Message]:
    """The AppendEntries and InstallSnapshot messages among `messages`. Their order matters."""
    return [message for message in messages if isinstance(message, AppendEntries | InstallSnapshot)]


def on_own_loop[C: NetworkContract](test: Callable[[C], Coroutine[Any, Any, None]]) -> Callable[[C], None]:
    """Make an ordinary test of a coroutine, so that pytest needs no plugin for asyncio."""
    return wraps(test)(lambda self: self.run(test(self)))


class NetworkContract:
    """The tests of a `Server` and its `PeerConnection`. A subclass defines `server` and `connect`."""

    def server(self, address: str) -> Server:
        """A new server that has not started yet, at `address`, or at any free one if that is empty."""
        raise NotImplementedError(f"{type(self).__name__} needs a method server(self, address)")

    def connect(self, server_id: str, address: str) -> PeerConnection:
        """A new connection to the server at `address`."""
        raise NotImplementedError(f"{type(self).__name__} needs a method connect(self, server_id, address)")

    def run(self, scenario: Coroutine[Any, Any, None]) -> None:
        """Run a test on a new event loop. The test also fails if it hangs, or if a callback or a task raises."""
        errors: list[dict[str, Any]] = []
        with asyncio.Runner() as runner:
            runner.get_loop().set_exception_handler(lambda _, error: errors.append(error))
            runner.run(asyncio.wait_for(scenario, 2 * DEADLINE_S))
        assert errors == []

    @on_own_loop
    async def test_a_connection_reconnects_after_the_server_has_restarted_at_the_same_address(self) -> None:
        first = Recorder()
        server = await started(self, first)
        peer = self.connect("n2", server.address)
        peer.send(heartbeat(1))
        await first.until(lambda: first.messages)
        await server.stop()
        peer.send(heartbeat(2))

        second = Recorder(answer=lambda _: ANSWERS[0])
        server = await started(self, second, server.address)
        await eventually(lambda: second.messages, meanwhile=lambda: peer.send(heartbeat(3)))
        assert (await peer.request(REQUESTS[0], 20)) == ANSWERS[0]
        assert first.messages == [heartbeat(1)]
        await peer.close()
        await server.stop()

    @on_own_loop
    async def test_a_stopped_server_can_start_again(self) -> None:
        received = Recorder()
        server = await started(self, Recorder())
        address = server.address
        await server.stop()
        await server.start(received)
        assert server.address == address
        peer = self.connect("n2", address)
        peer.send(heartbeat())
        await received.until(lambda: received.messages)
        await peer.close()
        await server.stop()

    @on_own_loop
    async def test_a_connection_can_be_closed_twice_and_sends_nothing_afterwards(self) -> None:
        received = Recorder(answer=lambda _: ANSWERS[0])
        server = await started(self, received)
        peer = self.connect("n2", server.address)
        other = self.connect("n2", server.address)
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

    @on_own_loop
    async def test_an_unused_connection_can_be_closed_and_sends_nothing_afterwards(self) -> None:
        peer = self.connect("n2", await unused_address(self))
        await peer.close()
        peer.send(heartbeat())

    @on_own_loop
    async def test_a_server_can_be_stopped_twice_and_receives_nothing_afterwards(self) -> None:
        received = Recorder()
        async with connected(self, received) as (server, peer):
            peer.send(heartbeat(1))
            await received.until(lambda: received.messages)
            await server.stop()
            await server.stop()
            peer.send(heartbeat(2))
            assert (await peer.request(REQUESTS[0], 20)).status in (AnswerStatus.NOT_LEADER, AnswerStatus.TIMEOUT)
            assert received.messages == [heartbeat(1)]
            assert received.requests == []

    def test_a_server_that_never_started_can_be_stopped(self) -> None:
        self.run(self.server("").stop())

    @on_own_loop
    async def test_an_address_is_in_use_while_its_server_runs_and_free_afterwards(self) -> None:
        server = await started(self, Recorder())
        with pytest.raises(TfRaftError):
            await started(self, Recorder(), server.address)
        await server.stop()
        successor = await started(self, Recorder(), server.address)
        await successor.stop()

    @on_own_loop
    async def test_each_server_in_a_process_receives_only_its_own_messages(self) -> None:
        handlers = [Recorder() for _ in range(3)]
        servers = [await started(self, handler) for handler in handlers]
        peers = [self.connect(f"n{number}", server.address) for number, server in enumerate(servers)]
        for number, peer in enumerate(peers):
            peer.send(heartbeat(number))
        for number, handler in enumerate(handlers):
            await handler.until(partial(len, handler.messages))
            assert handler.messages == [heartbeat(number)]
        for peer in peers:
            await peer.close()
        for server in servers:
            await server.stop()

    @on_own_loop
    async def test_messages_arrive_unchanged_and_replication_messages_in_order(self) -> None:
        """The other messages keep their order among themselves, but may overtake queued replication messages."""
        received = Recorder()
        async with connected(self, received) as (_, peer):
            sent = MESSAGES + [heartbeat(number) for number in range(500)]
            for message in sent:
                peer.send(message)
            await received.until(lambda: len(received.messages) >= len(sent))
            others = [message for message in sent if message not in replicating(sent)]
            assert replicating(received.messages) == replicating(sent)
            assert [message for message in received.messages if message in others] == others
            assert len(received.messages) == len(sent)
            assert set(received.on_replies) == {None}, "a reply goes to the sender's connection"

    @on_own_loop
    async def test_messages_of_many_turns_keep_their_order(self) -> None:
        received = Recorder()
        async with connected(self, received) as (_, peer):
            sent = [heartbeat(number) for number in range(100)]
            for message in sent:
                peer.send(message)
                await asyncio.sleep(0)
            await received.until(lambda: len(received.messages) >= len(sent))
            assert received.messages == sent

    @on_own_loop
    async def test_send_returns_before_anything_arrives(self) -> None:
        """The node sends during its turn, and must not be called before the turn has ended."""
        received = Recorder()
        async with connected(self, received) as (_, peer):
            peer.send(heartbeat())
            assert received.messages == []
            await received.until(lambda: received.messages)

    @on_own_loop
    async def test_a_request_that_was_answered_with_not_leader_never_arrives(self) -> None:
        """After NOT_LEADER, a client sends the request to another server, or reports that it was not executed."""
        address = await unused_address(self)
        peer = self.connect("n2", address)
        assert (await peer.request(ClientQuery(b"too early"), 20)).status is AnswerStatus.NOT_LEADER
        received = Recorder()
        server = await started(self, received, address)
        await eventually(lambda: received.messages, meanwhile=lambda: peer.send(heartbeat()))
        assert received.requests == []
        await peer.close()
        await server.stop()

    @on_own_loop
    async def test_a_command_of_8_mib_arrives(self) -> None:
        command = bytes(8 * 1024 * 1024)
        received = Recorder(answer=lambda request: Answer(AnswerStatus.OK, response=command))
        async with connected(self, received) as (_, peer):
            sent = AppendEntries(1, "n1", 0, 0, Entries.of(Entry(1, EntryKind.COMMAND, command)))
            for _ in range(3):
                peer.send(sent)
            assert await peer.request(ClientRequest(command), 20) == Answer(AnswerStatus.OK, response=command)
            await received.until(lambda: len(received.messages) == 3)
            assert received.messages == [sent] * 3
            assert received.requests == [ClientRequest(command)]

    @on_own_loop
    async def test_each_kind_of_request_gets_one_answer(self) -> None:
        answers = dict(zip(REQUESTS, cycle(ANSWERS), strict=False))
        received = Recorder(answer=answers.__getitem__)
        async with connected(self, received) as (_, peer):
            for request, answer in answers.items():
                assert await peer.request(request, 20) == answer
            assert received.requests == REQUESTS

    @on_own_loop
    async def test_a_batch_gets_all_answers_in_order_even_if_they_are_large(self) -> None:
        answers = tuple(replace(answer, response=bytes(2**20)) for answer in ANSWERS * 6)
        received = Recorder(answer=lambda _: Answer(AnswerStatus.OK, answers=answers))
        async with connected(self, received) as (_, peer):
            batch = ClientBatch(tuple(ClientRequest(b"%d" % number) for number in range(len(answers))))
            assert await peer.request(batch, 20) == Answer(AnswerStatus.OK, answers=answers)
            assert received.requests == [batch]

    @on_own_loop
    async def test_concurrent_requests_can_be_answered_in_any_order(self) -> None:
        received = Recorder()
        async with connected(self, received) as (_, peer):
            tasks = [asyncio.create_task(peer.request(ClientRequest(b"%d" % number), 20)) for number in range(20)]
            await received.until(lambda: len(received.requests) == 20)
            for request, on_answer in reversed(list(zip(received.requests, received.on_answers, strict=True))):
                assert isinstance(request, ClientRequest)
                on_answer(Answer(AnswerStatus.OK, b"done " + request.command))
            for number, answer in enumerate(await asyncio.gather(*tasks)):
                assert answer == Answer(AnswerStatus.OK, b"done %d" % number)

    @on_own_loop
    async def test_a_request_to_a_stopped_server_is_answered_with_not_leader(self) -> None:
        peer = self.connect("n2", await unused_address(self))
        for request in REQUESTS:
            async with asyncio.timeout(20):
                assert (await peer.request(request, 10)).status is AnswerStatus.NOT_LEADER
        await peer.close()

    @on_own_loop
    async def test_a_request_without_an_answer_ends_with_timeout(self) -> None:
        received = Recorder()
        async with connected(self, received) as (_, peer):

            async def arrives_and_times_out() -> bool:
                """On a busy machine, the time may be up before the request has arrived."""
                answer = await peer.request(REQUESTS[0], 0.5)
                return answer == Answer(AnswerStatus.TIMEOUT) and bool(received.requests)

            for _ in range(int(2 * DEADLINE_S)):
                if await arrives_and_times_out():
                    break
            else:
                pytest.fail("the request has not arrived, or has not ended with TIMEOUT")
            received.on_answers[0](ANSWERS[0])  # A late answer is ignored.

    @on_own_loop
    async def test_a_request_ends_with_timeout_as_soon_as_its_server_stops(self) -> None:
        """A client must not wait for its complete timeout if the leader has stopped."""
        received = Recorder()
        async with connected(self, received) as (server, peer):
            task = asyncio.create_task(peer.request(REQUESTS[0], 3_600))
            await received.until(lambda: received.requests)
            await server.stop()
            await expect_timeout(task, "Server.stop")

    @on_own_loop
    async def test_an_answer_sent_just_before_the_server_stops_arrives(self) -> None:
        """A node that stops answers all waiting requests, and then stops its server."""
        received = Recorder()
        async with connected(self, received) as (server, peer):
            tasks = [asyncio.create_task(peer.request(request, 20)) for request in REQUESTS]
            await received.until(lambda: len(received.requests) == len(REQUESTS))
            for on_answer in received.on_answers:
                on_answer(ANSWERS[1])
            await server.stop()
            assert await asyncio.gather(*tasks) == [ANSWERS[1]] * len(REQUESTS)

    @on_own_loop
    async def test_a_request_ends_with_timeout_when_its_connection_is_closed(self) -> None:
        received = Recorder()
        async with connected(self, received) as (_, peer):
            task = asyncio.create_task(peer.request(REQUESTS[0], 3_600))
            await received.until(lambda: received.requests)
            await peer.close()
            await expect_timeout(task, "PeerConnection.close")

    @on_own_loop
    async def test_a_request_can_be_cancelled(self) -> None:
        received = Recorder()
        async with connected(self, received) as (_, peer):
            task = asyncio.create_task(peer.request(REQUESTS[0], 3_600))
            await received.until(lambda: received.requests)
            task.cancel()
            with pytest.raises(asyncio.CancelledError):
                await task
            received.on_answers[0](ANSWERS[0])
