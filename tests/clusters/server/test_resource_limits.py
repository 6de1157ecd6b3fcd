"""A leader refuses writes before its machine runs out of memory or disk space, and accepts them again afterwards."""

import asyncio
import logging
from pathlib import Path

import pytest

from tests.support.cluster_lab import run
from tests.support.hosted import Hosted
from tests.support.recorder import eventually
from tfraft.clusters import health
from tfraft.clusters.remote.cluster import RemoteCluster
from tfraft.clusters.server.resource_limits import ResourceMonitor
from tfraft.core.requests import Answer, AnswerStatus, ClientRequest
from tfraft.doctor.facts_from_addresses import FactCollector
from tfraft.doctor.rules import examine
from tfraft.errors import Overloaded
from tfraft.node.node import RaftNode
from tfraft.resp.protocol.answers import reply_to_write
from tfraft.store import codec
from tfraft.store.growth import OUT_OF_MEMORY
from tfraft.store.transactions import replies_in, together


def test_leader_without_memory_accepts_only_commands_that_free_some(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO)

    async def story() -> None:
        async with Hosted("n1") as hosted, RemoteCluster(hosted.addresses) as cluster:
            await cluster.execute([b"SET", b"a", b"1"])
            node = hosted.nodes["n1"]
            for _ in range(2):
                ResourceMonitor(node, tmp_path, max_memory_bytes=1, min_free_disk_bytes=0).check()
            with pytest.raises(Overloaded, match="used memory > 'maxmemory'"):
                await cluster.execute([b"SET", b"b", b"1"])
            assert await cluster.execute([b"GET", b"a"]) == b"$1\r\n1\r\n"
            assert await cluster.execute([b"DEL", b"a"]) == b":1\r\n"
            mixed = together([codec.encode([b"SET", b"b", b"1"]), codec.encode([b"DEL", b"a"])])
            answers: asyncio.Queue[Answer] = asyncio.Queue()
            node.request(ClientRequest(mixed), answers.put_nowait)
            refused = b"-OOM command not allowed when used memory > 'maxmemory'.\r\n"
            assert replies_in((await answers.get()).response) == [refused, b":0\r\n"]
            ResourceMonitor(node, tmp_path, max_memory_bytes=2**60, min_free_disk_bytes=0).check()
            assert await cluster.execute([b"SET", b"b", b"1"]) == b"+OK\r\n"

    run(story())
    told = [message for message in caplog.messages if "writes are" in message]
    assert told == [
        "writes are now refused: command not allowed when used memory > 'maxmemory'.",
        "there is enough space again: writes are accepted",
    ]


def test_redis_clients_receive_an_oom_error() -> None:
    refused = Answer(AnswerStatus.OVERLOADED, reason=OUT_OF_MEMORY)
    assert reply_to_write(refused) == b"-OOM command not allowed when used memory > 'maxmemory'.\r\n"


def test_leader_without_disk_space_accepts_only_deletes(tmp_path: Path) -> None:
    async def story() -> None:
        async with Hosted("n1") as hosted, RemoteCluster(hosted.addresses) as cluster:
            ResourceMonitor(hosted.nodes["n1"], tmp_path, max_memory_bytes=0, min_free_disk_bytes=2**60).check()
            with pytest.raises(Overloaded, match=r"the disk of n1 has only [0-9,]+ bytes left"):
                await cluster.execute([b"SET", b"a", b"1"])
            assert await cluster.execute([b"DEL", b"a"]) == b":0\r\n"

    run(story())


def test_leader_without_disk_space_transfers_leadership_and_writes_continue(tmp_path: Path) -> None:
    """§3.10: otherwise it would refuse all writes, although a majority has disk space."""

    async def story() -> None:
        async with Hosted("n1", "n2", "n3") as hosted, RemoteCluster(hosted.addresses) as cluster:
            await cluster.execute([b"SET", b"a", b"1"])
            leader = next(name for name, node in hosted.nodes.items() if leads(node))
            ResourceMonitor(hosted.nodes[leader], tmp_path, max_memory_bytes=0, min_free_disk_bytes=2**60).check()
            await eventually(lambda: any(leads(node) for name, node in hosted.nodes.items() if name != leader))
            assert await cluster.execute([b"SET", b"a", b"2"]) == b"+OK\r\n"

    run(story())


def leads(node: RaftNode) -> bool:
    return node.status().role == "leader"


def full_disks(hosted, directory):
    """Resource monitors of all nodes, which find their disks full. The metrics of the nodes include theirs."""
    monitors = {}
    for name, node in hosted.nodes.items():
        monitors[name] = ResourceMonitor(node, directory, max_memory_bytes=0, min_free_disk_bytes=2**60)
        node.counters.parts.append(monitors[name])
    return monitors


def test_leadership_is_not_transferred_if_all_disks_are_full(tmp_path, monkeypatch):
    async def story():
        async with Hosted("n1", "n2", "n3") as hosted:
            leader = await hosted.leader()
            asked = []
            monkeypatch.setattr(hosted.nodes[leader], "request", lambda request, on_answer: asked.append(request))
            monitors = full_disks(hosted, tmp_path)
            for name in sorted(monitors, key=lambda name: name == leader):
                monitors[name].check()
            await asyncio.gather(*(task for task in asyncio.all_tasks() if "with enough space" in task.get_name()))
            assert asked == []

    run(story())


def test_cluster_that_refuses_writes_is_reported_as_unhealthy(tmp_path):
    async def story():
        async with Hosted("n1", "n2", "n3") as hosted, RemoteCluster(hosted.addresses) as cluster:
            leader = await hosted.leader()
            now = await health.request_health(cluster)
            assert health.describe_health(now, health.quorum_in(now)).startswith("healthy")
            for monitor in full_disks(hosted, tmp_path).values():
                monitor.check()
            now = await health.request_health(cluster)
            assert not health.is_healthy(now, health.quorum_in(now))
            told = f"no writes: {leader} has no disk left · quorum 2 of 3 · can lose 1 node"
            assert health.describe_health(now, health.quorum_in(now)) == told
            async with FactCollector(hosted.addresses) as collector:
                found = examine(await collector.collect())
            assert (found[0].name, found[0].servers) == ("writes-refused", (leader,))

    run(story())
