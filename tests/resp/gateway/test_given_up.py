"""Redis clients that time out under overload, and those that only look as if they had."""

import asyncio
from unittest.mock import Mock

import pytest

from tests.support.overload_lab import SET, duration_of, in_lab, look, now, work
from tests.support.systems import TAKES_SECONDS
from tfraft.resp.connection import Connection
from tfraft.resp.limits import RespLimits
from tfraft.resp.state import ServerState
from tfraft.store import replies

pytestmark = TAKES_SECONDS

AT_ANY_SERVER = pytest.mark.parametrize("name", ["a", "b"], ids=["leader", "follower"])
INCR = [b"INCR", b"counter"]


def server_at(lab, name, **limits):
    server = ServerState(lab.gateway(name), RespLimits(**limits), asyncio.get_running_loop(), durable=False)
    server.input_clock.start()
    return server


class Client:
    """A connection that has sent these commands, and its transport."""

    def __init__(self, server, *commands):
        self.received = b""
        self.has_reply = asyncio.Event()
        self.is_closed = asyncio.Event()
        transport = Mock(write=self._write, close=self.is_closed.set, is_closing=self.is_closed.is_set)
        transport.get_write_buffer_size = lambda: 0
        self.connection = Connection(server)
        self.connection.connection_made(transport)
        for words in commands:
            self.connection.data_received(b"*%d\r\n" % len(words) + b"".join(map(replies.bulk, words)))

    def _write(self, data):
        self.received += data
        self.has_reply.set()

    async def half_close(self):
        self.connection.eof_received()
        await self.is_closed.wait()


async def storm(server, words, timeout_s=2.0, duration_s=16, length=1):
    """Let 60 clients call again and again. Returns how many replies they get in time during the last 8 s."""
    began = now()
    answered_at = []

    async def call_repeatedly(delay_s):
        await asyncio.sleep(delay_s)
        while now() < began + duration_s:
            client = Client(server, *[words] * length)
            sent_at = now()
            try:
                await asyncio.wait_for(client.has_reply.wait(), timeout_s)
            except TimeoutError:
                client.connection.eof_received()
            if now() < sent_at + timeout_s and client.received.startswith(b"$"):
                answered_at.append(now() - began)

    await asyncio.gather(*(call_repeatedly(number / 30) for number in range(60)))
    return sum(duration_s - 8 < time_s < duration_s for time_s in answered_at)


@AT_ANY_SERVER
@pytest.mark.parametrize("call", [work, look])
def test_clients_that_time_out_and_retry_get_useful_work_done(name, call):
    async def scenario(lab):
        return await storm(server_at(lab, name), call(0.1))

    assert in_lab(scenario) >= 55  # Of 80 without any break.


@AT_ANY_SERVER
def test_clients_that_time_out_and_retry_a_pipeline_get_useful_work_done(name):
    async def scenario(lab):
        return await storm(server_at(lab, name), work(0.025), length=4)

    assert in_lab(scenario) >= 55


@AT_ANY_SERVER
@pytest.mark.parametrize("timeout_s", [0.2, 2.0])
def test_clients_that_have_left_do_not_delay_later_calls(name, timeout_s):
    async def scenario(lab):
        server = server_at(lab, name)
        await storm(server, work(0.1), timeout_s, duration_s=3)
        return await duration_of(Client(server, work(0)).has_reply.wait())

    assert in_lab(scenario) < 1


@pytest.mark.parametrize(("words", "limit_s"), [(SET, 1), (work(0), 4)], ids=["quick", "slow"])
def test_a_patient_client_is_served_among_impatient_ones(words, limit_s):
    async def scenario(lab):
        server = server_at(lab, "a")
        others = asyncio.create_task(storm(server, work(0.1), duration_s=9))
        await asyncio.sleep(4)
        waited_s = await duration_of(Client(server, words).has_reply.wait())
        await others
        return waited_s

    assert in_lab(scenario) < limit_s


@AT_ANY_SERVER
def test_a_pipeline_that_is_given_up_ends_without_a_hole(name):
    async def scenario(lab):
        client = Client(server_at(lab, name), *[INCR, work(0.3)] * 1000)
        await asyncio.sleep(2)
        client.connection.eof_received()
        client.connection.connection_lost(ConnectionResetError())
        await asyncio.sleep(10)
        counter = replies.parse(await (await lab.client()).execute([b"INCRBY", b"counter", b"0"]))
        calls = await lab.executed_calls()
        assert calls <= counter <= calls + 1 < 20

    in_lab(scenario)


@AT_ANY_SERVER
def test_a_client_that_leaves_while_the_server_does_not_read_from_it_has_given_up(name):
    async def scenario(lab):
        client = Client(server_at(lab, name, max_waiting_commands=10), *[work(0.3)] * 50)
        await asyncio.sleep(2)
        client.connection.connection_lost(ConnectionResetError())
        await asyncio.sleep(20)
        return await lab.executed_calls()

    assert in_lab(scenario) < 20


@AT_ANY_SERVER
@pytest.mark.parametrize("call", [work, look])
@pytest.mark.parametrize(("clients", "length"), [(1, 20), (9, 1), (12, 5)])
def test_clients_that_wait_and_then_close_their_sending_side_get_all_replies(name, call, clients, length):
    async def scenario(lab):
        server = server_at(lab, name)
        loaders = [Client(server, *[call(0.2)] * length) for _ in range(clients)]
        await asyncio.sleep(1)
        await asyncio.gather(*(loader.half_close() for loader in loaders))
        return [loader.received.count(b"$") for loader in loaders]

    assert in_lab(scenario) == [length] * clients


@AT_ANY_SERVER
def test_a_bulk_load_that_closes_its_sending_side_survives_the_retry_storm_of_others(name):
    async def scenario(lab):
        server = server_at(lab, name)
        others = asyncio.create_task(storm(server, work(0.1), duration_s=9))
        await asyncio.sleep(4)
        loader = Client(server, *[work(0.1)] * 30)
        await asyncio.sleep(1)
        await asyncio.gather(loader.half_close(), others)
        return loader.received.count(b"$")

    assert in_lab(scenario) == 30


@AT_ANY_SERVER
def test_clients_that_are_taken_for_a_storm_get_a_true_reply_to_each_command(name):
    async def scenario(lab):
        server = server_at(lab, name)
        clients = [Client(server, *[work(0.3)] * 3) for _ in range(30)]
        await asyncio.sleep(2)
        await asyncio.gather(*(client.half_close() for client in clients))
        received = [client.received.partition(b"-BUSY") for client in clients]
        assert await lab.executed_calls() == sum(executed.count(b"$") for executed, _, _ in received) < 90
        assert all(line.startswith(b"-BUSY") for _, _, refused in received for line in refused.splitlines()[1:])

    in_lab(scenario)


@AT_ANY_SERVER
def test_clients_that_close_at_once_lose_nothing_even_if_the_server_notices_it_late(name):
    async def scenario(lab):
        server = server_at(lab, name)
        clients = [Client(server, *[work(0.3)] * 5) for _ in range(4)]
        asyncio.get_running_loop().clock.now += 1  # A slow command blocks the event loop.
        await asyncio.gather(*(client.half_close() for client in clients))
        return await lab.executed_calls()

    assert in_lab(scenario) == 20


def test_a_client_that_wants_no_replies_never_gives_up():
    async def scenario(lab):
        client = Client(server_at(lab, "a"), [b"CLIENT", b"REPLY", b"OFF"], *[work(0.3)] * 20)
        await asyncio.sleep(2)
        await client.half_close()
        return await lab.executed_calls()

    assert in_lab(scenario) == 20


@AT_ANY_SERVER
def test_server_whose_clients_give_up_reports_an_overload(name):
    async def scenario(lab):
        await storm(server_at(lab, name), work(0.1), duration_s=6)
        await asyncio.sleep(20)
        return ("overloaded", {}, 1) in lab.nodes[name].service.samples()

    assert in_lab(scenario)
