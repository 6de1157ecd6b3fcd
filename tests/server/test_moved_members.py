"""Members with a new address are found through the addresses in `join` and `founders`."""

import asyncio
from contextlib import asynccontextmanager

import pytest

from tests.support.recorder import DEADLINE_S, eventually
from tests.support.servers import server
from tfraft.adapters.network.tcp.server import TcpServer
from tfraft.core.config import RaftConfig
from tfraft.server.moved_members import MovedMembers, track_moved_members

QUICK = RaftConfig(election_timeout_s=0.01, heartbeat_interval_s=0.005)
CLUSTER = "c" * 32


class RecordingConnection:
    """A connection that records the destination of each message."""

    def __init__(self, sent, address):
        self.sent = sent
        self.address = address

    def send(self, message):
        self.sent.append(self.address)

    async def close(self):
        self.sent.append(f"closed {self.address}")


class CountedMoves(MovedMembers):
    """Sets an event after the given number of moved_members."""

    def __init__(self, expected):
        super().__init__()
        self.expected = expected
        self.noted = asyncio.Event()

    def record(self, *move):
        super().record(*move)
        self.expected -= 1
        if not self.expected:
            self.noted.set()


def test_open_connection_follows_a_server_to_its_new_address():
    sent, moved_members = [], MovedMembers()
    way = moved_members.wrap(lambda server, address: RecordingConnection(sent, address))("b", "old:1")
    way.send(None)
    moved_members.record("b", "old:1", "new:1")
    way.send(None)
    asyncio.run(way.close())
    assert sent == ["old:1", "new:1", "closed old:1", "closed new:1"]


def test_new_address_in_the_configuration_overrides_an_earlier_move():
    moved_members = MovedMembers()
    moved_members.record("b", "old:1", "new:1")
    assert [moved_members.current_address("b", address) for address in ("old:1", "later:1")] == ["new:1", "later:1"]


NOWHERE = "127.0.0.1:1"
"""Nothing listens at this port."""


async def found_addresses(addresses, seeds, moved):
    """The addresses that server a finds, after this number of moves; `addresses` are those in its configuration."""
    raft = server("a", addresses, config=QUICK).state
    moved_members = CountedMoves(moved)
    looking = asyncio.create_task(track_moved_members(raft, CLUSTER, addresses["a"], seeds, moved_members))
    await asyncio.wait_for(moved_members.noted.wait(), DEADLINE_S)
    looking.cancel()
    return {name: moved_members.current_address(name, address) for name, address in addresses.items()}


@asynccontextmanager
async def identifying_servers(*names, cluster=CLUSTER):
    """Servers with these names that identify themselves; yields their addresses."""
    doors = [TcpServer(cluster_id=cluster, server_id=name) for name in names]
    for door in doors:
        await door.start(None)
    try:
        yield [door.address for door in doors]
    finally:
        for door in doors:
            await door.stop()


def test_only_servers_of_the_same_cluster_are_accepted_as_moved_members():
    async def run():
        async with identifying_servers("b", cluster="d" * 32) as others, identifying_servers("x", "c") as ours:
            places = await found_addresses(dict.fromkeys("abc", NOWHERE), [*others, *ours], 1)
            return places == {"a": NOWHERE, "b": NOWHERE, "c": ours[1]}

    assert asyncio.run(run())


def test_members_that_swapped_addresses_are_found_without_seeds():
    async def run():
        async with identifying_servers("b", "c") as (at_b, at_c):
            return await found_addresses({"a": NOWHERE, "b": at_c, "c": at_b}, [], 2) == {
                "a": NOWHERE,
                "b": at_b,
                "c": at_c,
            }

    assert asyncio.run(run())


@pytest.mark.parametrize("silent", [False, True], ids=["both answer", "neither answers"])
def test_guessed_address_does_not_outlast_the_one_in_the_configuration(silent):
    async def run():
        async with identifying_servers("b", "b") as (configured, guessed):
            if silent:
                configured, guessed = "127.0.0.1:2", NOWHERE
            raft = server("a", {"a": NOWHERE, "b": configured}, config=QUICK).state
            moved_members = CountedMoves(2)
            moved_members.record("b", configured, guessed)
            looking = asyncio.create_task(track_moved_members(raft, CLUSTER, NOWHERE, [guessed], moved_members))
            await asyncio.wait_for(moved_members.noted.wait(), DEADLINE_S)
            looking.cancel()
            return moved_members.current_address("b", configured) == configured

    assert asyncio.run(run())


def test_move_does_not_apply_again_when_a_member_gets_its_earlier_address_back():
    moved_members = MovedMembers()
    moved_members.record("b", "old:1", "new:1")
    moved_members.keep_only({"b": "new:1"})
    assert moved_members.current_address("b", "old:1") == "old:1"


def test_connection_to_the_address_before_a_move_is_closed():
    async def run():
        moved_members.wrap(lambda server, address: RecordingConnection(sent, address))("b", "old:1")
        moved_members.record("b", "old:1", "new:1")
        raft = server("a", {"a": NOWHERE}, config=QUICK).state
        looking = asyncio.create_task(track_moved_members(raft, CLUSTER, NOWHERE, [], moved_members))
        await eventually(lambda: sent)
        looking.cancel()

    sent, moved_members = [], MovedMembers()
    asyncio.run(run())
    assert sent[0] == "closed old:1"


def test_address_is_a_former_one_only_while_no_member_has_it():
    moved_members = MovedMembers()
    former = []
    for members in ({"a": "a:1", "b": "b:1"}, {"a": "a:1"}, {"a": "a:1", "c": "b:1"}):
        moved_members.keep_only(members)
        former.append(moved_members.former_addresses)
    assert former == [set(), {"b:1"}, set()]


def test_member_is_found_at_its_former_address_while_it_has_not_moved_yet():
    async def run():
        async with identifying_servers("b") as (former,):
            raft = server("a", {"a": NOWHERE, "b": "127.0.0.1:2"}, config=QUICK).state
            raft.leader_id = "b"
            moved_members.keep_only({"b": former})
            looking = asyncio.create_task(track_moved_members(raft, CLUSTER, NOWHERE, [former], moved_members))
            await eventually(lambda: moved_members.current_address("b", "127.0.0.1:2") == former)
            looking.cancel()

    moved_members = MovedMembers()
    asyncio.run(run())
