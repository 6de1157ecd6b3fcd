"""A node closes its connections to former members and addresses, and drops their metrics."""

import asyncio
from contextlib import asynccontextmanager

import pytest

from tests.support.cluster_lab import leader_of, make, others
from tests.support.recorder import run_virtually, vote
from tests.support.servers import server
from tfraft.core.configuration import Configuration
from tfraft.node.peer_connections import PeerConnections
from tfraft.node.peers import CHECK_INTERVAL_S, Peers

LATER_S = 4 * CHECK_INTERVAL_S


class Connection:
    def __init__(self, open_addresses, address):
        self._open_addresses = open_addresses
        self._address = address
        open_addresses.add(address)

    async def close(self):
        self._open_addresses.remove(self._address)


class Node:
    """The connections of the server a, which has used those to b and c, also for Redis clients."""

    def __init__(self):
        self.open = set()
        self.open_for_redis = set()
        self.raft = server("a", {"a": "a:1", "b": "b:1", "c": "c:1"}).state
        time = asyncio.get_running_loop().time
        self.peers = Peers(lambda _, address: Connection(self.open, address), self.raft, None, time, print)
        for_redis = PeerConnections(lambda _, address: Connection(self.open_for_redis, address))
        self.peers.watched.append(for_redis)
        for name in "bc":
            self.peers.connection_to(name)
            for_redis.connection_to(name, f"{name}:1")

    def configure(self, **addresses):
        self.raft.configuration = Configuration.of(addresses)
        self.raft.addresses.update(addresses)


@asynccontextmanager
async def running_node():
    node = Node()
    node.peers.start()
    yield node
    await node.peers.close()


def open_after(wait_s, **addresses):
    async def story():
        async with running_node() as node:
            node.configure(**addresses)
            await asyncio.sleep(wait_s)
            return sorted(node.open), sorted(node.open_for_redis)

    return run_virtually(story())


def test_connections_to_a_removed_server_are_closed():
    assert open_after(LATER_S, a="a:1", b="b:1") == (["b:1"], ["b:1"])


def test_connections_to_the_old_address_of_a_member_are_closed():
    assert open_after(LATER_S, a="a:1", b="b:1", c="c:2") == (["b:1"], ["b:1"])


def test_requests_to_a_removed_server_get_time_to_end():
    assert open_after(1.5 * CHECK_INTERVAL_S, a="a:1", b="b:1") == (["b:1", "c:1"], ["b:1", "c:1"])


@pytest.mark.virtual_time
async def test_connection_to_a_server_outside_the_configuration_stays_while_it_sends():
    """It may be the leader, of which a new server knows nothing yet."""
    async with running_node() as node:
        node.peers.received(vote(), None, 0.0)
        first = node.peers.connection_to("n1")
        for _ in range(20):
            node.peers.received(vote(), None, asyncio.get_running_loop().time())
            await asyncio.sleep(CHECK_INTERVAL_S / 4)
        assert node.peers.connection_to("n1") is first


@pytest.mark.virtual_time
async def test_metrics_about_a_removed_server_end():
    async with make("memory", 3, election_timeout_s=2.0, heartbeat_interval_s=0.5) as cluster:
        leader, _ = leader_of(cluster)
        removed, kept = others(cluster)
        await cluster.remove(removed)
        await asyncio.sleep(2 * LATER_S)
        status = await cluster.status(leader)
        assert {labels["peer"] for _, labels, _ in status.metrics if "peer" in labels} == {kept}
