"""The port at which `tfraft.connect` reaches the cluster of `tf-raft start`."""

import asyncio
import re
import subprocess
import sys
from contextlib import asynccontextmanager

import pytest

from tests.support.cluster_lab import QuickCluster, caught_up, leader_of, others
from tfraft import Consistency, aconnect, connect
from tfraft.clusters.local.client_port import ClientPort
from tfraft.clusters.remote.cluster import RemoteCluster
from tfraft.errors import SettingError, TfRaftError, Unavailable
from tfraft.support.system.sockets import hold_port


@asynccontextmanager
async def connected(nodes=3):
    """A cluster, the address of its port, and a client."""
    async with QuickCluster(nodes) as cluster, ClientPort(cluster) as port, await aconnect(port.address) as client:
        yield cluster, port.address, client


@pytest.fixture
def free_port():
    holder, port = hold_port("127.0.0.1")
    with holder:
        yield port


CHANGES = {
    "kill": lambda cluster, leader: cluster.kill_node(leader),
    "remove": lambda cluster, leader: cluster.remove(leader),
    "add": lambda cluster, leader: cluster.add(),
    "partition": lambda cluster, leader: cluster.partition([[leader], others(cluster)]),
}


@pytest.mark.ci
@pytest.mark.parametrize("change", CHANGES)
async def test_old_and_new_clients_work_after_a_change_of_the_cluster(change):
    async with connected() as (cluster, address, old), old.watch("n") as changes, old.lock("l", ttl_s=60):
        leader, _ = leader_of(cluster)
        await CHANGES[change](cluster, leader)
        assert await old.incr("n") == 1
        async with await aconnect(address) as new:
            assert await new.incr("n") == 2
        assert [(await anext(changes)).value for _ in range(2)] == [b"1", b"2"]


async def test_stale_read_needs_no_leader():
    async with connected(2) as (cluster, _, client):
        await client.set("a", 1)
        await caught_up(cluster)
        await cluster.kill_node(leader_of(cluster)[0])
        assert await client.reading(Consistency.STALE, max_staleness_s=600).get("a") == b"1"


async def test_write_without_a_leader_is_known_not_to_be_executed(monkeypatch):
    # An attempt that is on its way when the timeout ends has an unknown outcome, so the client must pause until then.
    monkeypatch.setattr("tfraft.client.sending.leader_search.FIRST_PAUSE_S", 0.2)
    monkeypatch.setattr("tfraft.client.sending.router.MAX_PAUSE_S", 0.2)

    async with connected(1) as (cluster, _, client):
        await client.set("a", 1)
        await cluster.kill_node("n1")
        with pytest.raises(Unavailable, match="there is no leader"):
            await client.with_timeout(0.1).set("a", 2)


async def test_second_cluster_gets_another_port():
    async with connected(1) as (_, first, _), connected(1) as (_, second, _):
        assert first != second


async def test_chosen_port_must_be_free(free_port):
    async with QuickCluster(1) as cluster, ClientPort(cluster, free_port):
        with pytest.raises(SettingError, match="cannot listen"):
            await ClientPort(cluster, free_port).__aenter__()


async def test_client_of_an_earlier_cluster_at_the_same_port_is_refused(free_port):
    async with QuickCluster(1) as cluster, ClientPort(cluster, free_port) as port:
        client = await aconnect(port.address)
    async with client, QuickCluster(1) as cluster, ClientPort(cluster, free_port):
        with pytest.raises(TfRaftError, match=r"cluster \w+, not of"):
            await client.set("a", 1)


@pytest.mark.ci
async def test_client_continues_after_a_restart_with_the_same_data(free_port, tmp_path):
    async with QuickCluster(1, data=tmp_path) as cluster, ClientPort(cluster, free_port) as port:
        client = await aconnect(port.address)
        await client.incr("n")
    async with QuickCluster(data=tmp_path) as cluster, ClientPort(cluster, free_port), client:
        assert await client.incr("n") == 2


@pytest.mark.parametrize(("sent", "line"), [(b"PING\r\n", b'"redis"'), (b"GET / HTTP/1.1\r\n\r\n", b'"dashboard"')])
async def test_other_clients_are_referred_to_their_line_of_the_banner(sent, line):
    async with connected(1) as (_, address, _):
        reader, writer = await asyncio.open_connection(*address.split(":"))
        writer.write(sent)
        assert line in await reader.read()
        writer.close()


@pytest.mark.ci
async def test_commands_for_operators_are_referred_to_the_prompt():
    async with connected(1) as (_, address, _):
        with pytest.raises(Unavailable, match="type commands at the prompt"):
            await RemoteCluster([address]).__aenter__()


@pytest.mark.process
@pytest.mark.parametrize("network", [pytest.param("memory", marks=pytest.mark.ci), "TCP", "RPC"])
def test_printed_address_works_after_the_first_node_was_killed(network):
    pipes = dict.fromkeys(["stdin", "stdout", "stderr"], subprocess.PIPE)
    with subprocess.Popen([sys.executable, "-m", "tfraft", "start", network, "--json"], text=True, **pipes) as process:
        line = next(line for line in process.stderr if line.startswith("python"))
        address = re.fullmatch(r'python     tfraft\.connect\("(127\.0\.0\.1:\d+)"\)\n', line)[1]
        print("KILL n1", file=process.stdin, flush=True)
        assert '"ok": true' in process.stdout.readline()
        with connect(address, timeout_s=60) as client:
            client.set("from", "Python")
        output, _ = process.communicate("GET from\n")
    assert output == '{"ok": true, "value": "Python"}\n'
