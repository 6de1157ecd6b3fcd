"""Connections over TCP: unresponsive, lost and impossible ones."""

import asyncio
import gc
import logging
import os
import selectors
import socket
import stat
import struct
import warnings
from collections.abc import Iterator
from contextlib import contextmanager, suppress

import pytest

from tests.adapters.network.relay import Relay
from tests.adapters.network.tcp_lab import (
    MIB,
    OK,
    WELCOME,
    LoopFactory,
    RawConnection,
    foreign_server,
    greeted,
    hello,
    on_each_loop,
    raw_connection,
    run,
    serving,
)
from tests.support.recorder import DEADLINE_S, Recorder, eventually, vote
from tests.support.systems import TAKES_SECONDS, needs_linux, needs_unix
from tfraft.adapters.network import sockets
from tfraft.adapters.network.links import Links
from tfraft.adapters.network.tcp import link, requester
from tfraft.adapters.network.tcp.frames import GREETING, FrameKind, frame
from tfraft.adapters.network.tcp.requests import write_request
from tfraft.adapters.network.tcp.server import TcpServer, connect
from tfraft.core.requests import Answer, AnswerStatus, ClientQuery, ClientRequest
from tfraft.ports import partial_reads_of
from tfraft.server.moved_members import MovedMembers
from tfraft.support.system.files import open_descriptors

pytestmark = TAKES_SECONDS


def port_of(address: str) -> int:
    return int(address.rpartition(":")[2])


@contextmanager
def sockets_at(port: int) -> Iterator[list[socket.socket]]:
    """Both ends of all connections to `port` in this process."""
    found = []
    for descriptor in open_descriptors():
        with suppress(OSError):
            if stat.S_ISSOCK(os.fstat(descriptor).st_mode):
                found.append(socket.socket(fileno=os.dup(descriptor)))
    ours = []
    for one in found:
        with suppress(OSError):
            if one.family == socket.AF_INET and port in (one.getsockname()[1], one.getpeername()[1]):
                ours.append(one)
    try:
        yield ours
    finally:
        for one in found:
            one.close()


# --- Unresponsive servers -------------------------------------------------------------------------


@on_each_loop
async def test_request_to_an_unresponsive_port_is_reported_as_not_delivered(loop_factory: LoopFactory | None) -> None:
    with socket.create_server(("127.0.0.1", 0)) as mute:
        peer = connect("n2", f"127.0.0.1:{mute.getsockname()[1]}")
        peer.send(vote(1))
        assert await peer.request(ClientRequest(b""), 0.3) == Answer(AnswerStatus.NOT_LEADER)
        await peer.close()
        assert asyncio.all_tasks() == {asyncio.current_task()}


@pytest.mark.ci
@on_each_loop
async def test_connection_without_a_welcome_is_closed_and_opened_again(
    loop_factory: LoopFactory | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The machine may have crashed after accepting it, or a proxy answers for a stopped server."""
    monkeypatch.setattr(requester, "_CONNECT_TIMEOUT_S", 0.4)

    met: list[RawConnection] = []
    ended: list[RawConnection] = []

    async def meet(wire: RawConnection) -> None:
        met.append(wire)
        await greeted(wire)
        if len(met) == 3:
            await wire.send_all(WELCOME)
        await wire.receive_until_closed()
        ended.append(wire)

    async with foreign_server(meet) as address:
        peer = connect("n2", address)
        peer.send(vote(1))
        # Reported after the first attempt, not only at the timeout of the request.
        assert await peer.request(ClientQuery(b""), 3_600) == Answer(AnswerStatus.NOT_LEADER)
        await eventually(lambda: len(met) == 3)
        assert ended == met[:2]
        asked = asyncio.create_task(peer.request(ClientQuery(b""), 3_600))
        await asyncio.sleep(1.5 * requester._CONNECT_TIMEOUT_S)  # After the WELCOME the connection may stay open.
        assert len(met) == 3
        await peer.close()
        await asked


@needs_linux("TCP_USER_TIMEOUT")
async def test_data_that_wait_for_a_server_that_does_not_read_have_no_time_limit(monkeypatch):
    monkeypatch.setattr(link, "CHECK_EVERY_S", 0.05)
    monkeypatch.setattr(link, "_CLOSE_AT_CHECK", 1_000_000)

    handler = Recorder()
    async with serving(handler) as server:
        relay = Relay(server.address)
        peer = connect("n2", await relay.start())
        peer.send(vote(1))
        await handler.until(lambda: handler.messages)
        await relay.freeze()
        request = asyncio.create_task(peer.request(ClientRequest(bytes(16 * MIB)), DEADLINE_S))
        sock = peer._link._transport.get_extra_info("socket")
        await eventually(lambda: sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT) == 0)
        await peer.close()
        await request
        await relay.stop()


@needs_linux("TCP_USER_TIMEOUT")
@on_each_loop
@needs_unix("it finds sockets among the descriptors")
async def test_both_ends_of_a_connection_use_keepalive_and_a_user_timeout(
    loop_factory: LoopFactory | None,
) -> None:
    """A crashed machine is detected within twice SILENCE_S: by keepalive probes if idle, and by missing
    acknowledgements otherwise."""
    handler = Recorder()
    async with serving(handler) as server:
        peer = connect("n2", server.address)
        peer.send(vote(1))
        await handler.until(lambda: handler.messages)
        with sockets_at(port_of(server.address)) as ends:
            assert len(ends) == 2
            for end in ends:
                assert end.getsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE)
                idle, interval, times, unanswered_ms = (
                    end.getsockopt(socket.IPPROTO_TCP, option)
                    for option in (
                        socket.TCP_KEEPIDLE,
                        socket.TCP_KEEPINTVL,
                        socket.TCP_KEEPCNT,
                        socket.TCP_USER_TIMEOUT,
                    )
                )
                assert idle + interval * times == 2 * sockets.KEEPALIVE_IDLE_S
                assert unanswered_ms == 2_000 * sockets.KEEPALIVE_IDLE_S
                assert end.getsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY), "a small message goes at once"
        await peer.close()


@on_each_loop
def test_socket_that_is_reset_before_the_first_write_is_not_closed_twice(loop_factory, monkeypatch):
    """The second time, its number may belong to another file."""
    made = []

    async def story():
        with socket.create_server(("127.0.0.1", 0)) as listening:

            async def connect_and_reset(*arguments):
                made.append(await sockets.connect_socket(*arguments))
                with listening.accept()[0] as accepted:
                    accepted.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                with selectors.DefaultSelector() as selector:
                    selector.register(made[-1], selectors.EVENT_READ)
                    selector.select(DEADLINE_S)
                return made[-1]

            monkeypatch.setattr(requester, "connect_socket", connect_and_reset)
            peer = connect("n2", f"127.0.0.1:{listening.getsockname()[1]}")
            assert await peer.request(ClientQuery(b""), DEADLINE_S) == Answer(AnswerStatus.NOT_LEADER)
            await peer.close()

    run(story(), loop_factory)
    assert {sock.detach() for sock in made} == {-1}


# --- Lost connections -----------------------------------------------------------------------------


@on_each_loop
async def test_lost_connection_is_reopened_without_waiting_for_a_message(
    loop_factory: LoopFactory | None,
) -> None:
    """The first message to a restarted leader should not have to wait for the connection."""
    handler = Recorder()
    async with serving(handler) as server:
        relay = Relay(server.address)
        peer = connect("n2", await relay.start())
        peer.send(vote(1))
        await handler.until(lambda: handler.messages)
        for writer in relay._writers:
            writer.close()
        await eventually(lambda: relay.made == 2)
        await eventually(lambda: vote(2) in handler.messages, meanwhile=lambda: peer.send(vote(2)))
        await peer.close()
        await relay.stop()


@on_each_loop
async def test_connection_that_stays_open_and_passes_nothing_is_replaced(loop_factory, monkeypatch):
    monkeypatch.setattr(link, "CHECK_EVERY_S", 0.005)

    handler = Recorder()
    async with serving(handler) as server:
        relay = Relay(server.address)
        peer = connect("n2", await relay.start())
        await eventually(lambda: handler.messages, meanwhile=lambda: peer.send(vote(1)))
        await relay.freeze()
        await eventually(lambda: vote(2) in handler.messages, meanwhile=lambda: peer.send(vote(2)))
        await peer.close()
        await relay.stop()


@on_each_loop
async def test_link_that_only_sends_messages_gets_an_answer_to_its_ping(loop_factory):
    handler = Recorder()
    async with serving(handler) as server:
        peer = connect("n2", server.address)
        peer.send(vote(1))
        await handler.until(lambda: handler.messages)
        for _ in range(link.PING_AT_CHECK):
            peer._link._check_silence()
        await eventually(lambda: not peer._link._silent_checks)
        await peer.close()


@on_each_loop
async def test_request_on_a_lost_connection_ends_immediately_with_unknown_outcome(
    loop_factory: LoopFactory | None,
) -> None:
    async def meet(wire: RawConnection) -> None:
        await greeted(wire)
        await wire.send_all(WELCOME)
        assert await wire.receive_frame() is not None

    async with foreign_server(meet) as address:
        peer = connect("n2", address)
        assert await peer.request(ClientRequest(b"x"), 3_600) == Answer(AnswerStatus.TIMEOUT)
        await peer.close()


@on_each_loop
async def test_messages_sent_without_a_connection_are_dropped(loop_factory: LoopFactory | None) -> None:
    """Old messages are useless. Only those of the first connection attempt are kept until it ends."""
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
    peer = connect("n2", f"127.0.0.1:{port}")
    peer.send(vote(1))
    assert await peer.request(ClientQuery(b""), 20) == Answer(AnswerStatus.NOT_LEADER)
    for _ in range(100):
        peer.send(vote(2))
    handler = Recorder()
    async with serving(handler, TcpServer(port=port)):
        await eventually(lambda: handler.messages, meanwhile=lambda: peer.send(vote(3)))
        assert {message.term for message in handler.messages} == {3}
        await peer.close()


@on_each_loop
@pytest.mark.parametrize("turns", range(8))
async def test_request_ends_when_its_connection_is_closed(loop_factory: LoopFactory | None, turns: int) -> None:
    handler = Recorder()
    async with serving(handler) as server:
        peer = connect("n2", server.address)
        asked = asyncio.create_task(peer.request(ClientRequest(b""), 3_600))
        for _ in range(turns):
            await asyncio.sleep(0)
        await peer.close()
        async with asyncio.timeout(20):
            assert (await asked).status in (AnswerStatus.NOT_LEADER, AnswerStatus.TIMEOUT)


# --- Invalid addresses ----------------------------------------------------------------------------


@on_each_loop
@pytest.mark.parametrize("address", ["", "nowhere", "a..b:1", "x" * 70 + ":1", "a\0b:1", "a\udcff:1", "[::1:1"])
async def test_invalid_address_is_unreachable_and_does_no_harm(loop_factory: LoopFactory | None, address: str) -> None:
    """It comes from a log or a file, and cannot be corrected there."""
    peer = connect("n2", address)
    peer.send(vote(1))
    async with asyncio.timeout(20):
        assert await peer.request(ClientRequest(b""), 3_600) == Answer(AnswerStatus.NOT_LEADER)
    tries = [task for task in asyncio.all_tasks() if task.get_name() == "link to n2"]
    assert len(tries) == 1, "it may be the name that cannot be found yet"
    await peer.close()


# --- Stopping a server ----------------------------------------------------------------------------


@pytest.mark.slow
@on_each_loop
@pytest.mark.parametrize("said", [b"", GREETING[:3], hello(), b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"], ids=repr)
@pytest.mark.parametrize("turns", range(6))
@needs_unix("it finds sockets among the descriptors")
async def test_server_stops_cleanly_during_an_incoming_connection(
    loop_factory: LoopFactory | None, turns: int, said: bytes
) -> None:
    handler = Recorder()
    async with serving(handler) as server:
        # Accepted only by the kernel so far: the server gets it in one of the next turns of the loop.
        with socket.create_connection(("127.0.0.1", port_of(server.address))) as caller:
            caller.sendall(said)
            for _ in range(turns):
                await asyncio.sleep(0)
            async with asyncio.timeout(20):
                await server.stop()
            assert asyncio.all_tasks() == {asyncio.current_task()}
            with warnings.catch_warnings():
                # asyncio loses track of a connection that is accepted and closed in the same turn.
                warnings.simplefilter("ignore", ResourceWarning)
                gc.collect()
            caller.settimeout(20)
            with suppress(ConnectionError):
                while caller.recv(4096):
                    pass
        with sockets_at(port_of(server.address)) as left:
            assert left == []


@on_each_loop
async def test_open_connection_does_not_delay_the_stop_of_its_server(
    loop_factory: LoopFactory | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The grace period is for pending answers, not for idle connections."""
    monkeypatch.setattr("tfraft.adapters.network.tcp.server._GRACE_S", 3_600.0)

    handler = Recorder()
    async with serving(handler) as server:
        peer = connect("n2", server.address)
        peer.send(vote(1))
        await handler.until(lambda: handler.messages)
        async with raw_connection(server.address) as silent:
            await server.stop()
            assert await silent.receive_frame() is None
    await peer.close()


def test_all_requests_that_were_read_are_handled_although_the_connection_ends_after_the_first():
    """A server that was frozen finds a blocking pop, and behind it the request that gives the item back."""

    def end_connection(request):
        handler.on_answers[0].func.__self__._transport.abort()
        return OK

    async def story():
        async with serving(handler) as server, raw_connection(server.address) as client:
            await client.send_all(hello(), *[frame(FrameKind.REQUEST, write_request(1, ClientRequest(b"")))] * 2)
            await handler.until(lambda: handler.requests)

    handler = Recorder(end_connection)
    run(story(), None)
    assert len(handler.requests) == 2


@pytest.mark.ci
@on_each_loop
async def test_client_that_does_not_read_does_not_delay_the_stop_of_the_server(
    loop_factory: LoopFactory | None,
) -> None:
    handler = Recorder()
    async with serving(handler) as server, raw_connection(server.address) as deaf:
        deaf.writer.transport.pause_reading()  # type: ignore[attr-defined]
        await deaf.send_all(hello(), frame(FrameKind.REQUEST, write_request(1, ClientRequest(b""))))
        await handler.until(lambda: handler.requests)
        handler.on_answers[0](Answer(AnswerStatus.OK, bytes(30 * 2**20)))
        async with asyncio.timeout(20):
            await server.stop()


@on_each_loop
def test_stopped_server_receives_nothing_and_a_late_answer_is_ignored(
    loop_factory: LoopFactory | None, caplog: pytest.LogCaptureFixture
) -> None:
    async def story() -> None:
        handler = Recorder()
        async with serving(handler) as server:
            peer = connect("n2", server.address)
            asked = asyncio.create_task(peer.request(ClientRequest(b""), 3_600))
            await handler.until(lambda: handler.requests)
            await server.stop()
            for _ in range(9):
                handler.on_answers[0](OK)
                peer.send(vote(1))
            assert await asked == Answer(AnswerStatus.TIMEOUT)
            assert handler.messages == []
        await peer.close()

    with caplog.at_level(logging.WARNING):
        run(story(), loop_factory)
    assert caplog.messages == []


async def test_parts_of_a_large_answer_show_through_the_wrappers_of_a_server():
    async with serving(Recorder(lambda _: Answer(AnswerStatus.OK, bytes(8 * MIB)))) as server:
        peer = Links().wrap(MovedMembers().wrap(connect))("n1", server.address)
        await peer.request(ClientQuery(b"large"), DEADLINE_S)
        assert partial_reads_of(peer) > 0
        await peer.close()


async def test_parts_of_a_large_request_show_while_they_leave():
    handler = Recorder()
    async with serving(handler) as server:
        relay = Relay(server.address)
        peer = connect("n2", await relay.start())
        request = asyncio.create_task(peer.request(ClientRequest(bytes(16 * MIB)), DEADLINE_S))
        while not (partial_reads_of(peer) or handler.requests):  # noqa: ASYNC110 - It looks in each iteration.
            await asyncio.sleep(0)
        assert partial_reads_of(peer) > 0
        await relay.freeze()
        await asyncio.gather(peer.close(), request, relay.stop())


async def test_connection_that_has_only_carried_requests_stops_dialling():
    tasks = asyncio.all_tasks()
    peer = connect("n2", "127.0.0.1:1")
    await peer.request(ClientQuery(b""), 20)
    await eventually(lambda: asyncio.all_tasks() == tasks)
    await peer.close()


@on_each_loop
async def test_link_that_was_welcomed_as_its_attempt_was_cancelled_leaves_no_timer(loop_factory, monkeypatch):
    """uvloop then closes the socket without calling `connection_lost`, and still reports the transport as open."""
    monkeypatch.setattr(link, "CHECK_EVERY_S", 0)
    checks = []
    monkeypatch.setattr(link, "tolerate_busy_receiver", checks.append)

    class CancellingLink(link.TcpLink):
        def data_received(self, data):
            super().data_received(data)
            attempt.cancel()

    loop = asyncio.get_running_loop()
    opened = CancellingLink(None, None, loop, lambda: None)
    ours, theirs = socket.socketpair()
    with ours, theirs:
        theirs.sendall(WELCOME)
        attempt = asyncio.create_task(loop.create_connection(lambda: opened, sock=ours))
        await opened.welcomed
        await asyncio.wait([attempt])
        opened.close()
        checks.clear()
        for _ in range(10):
            await asyncio.sleep(0)
    assert checks == []
