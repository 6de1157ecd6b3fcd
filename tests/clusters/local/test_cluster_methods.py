"""Methods of a cluster refuse invalid arguments, and leave the cluster intact when they fail."""

import asyncio
from collections.abc import Callable, Coroutine
from pathlib import Path
from typing import Any

import pytest

from tests.support.cluster_lab import (
    BOTH_KINDS,
    AnyCluster,
    caught_up,
    leader_of,
    make,
    make_saves_fail,
    others,
    run,
    until,
)
from tests.support.systems import TAKES_SECONDS
from tfraft.client.asynchronous import AsyncClient
from tfraft.clusters.cluster import Member, NodeState
from tfraft.clusters.local import managed_cluster
from tfraft.clusters.local.memory import MemoryCluster
from tfraft.core.requests import AnswerStatus
from tfraft.errors import CommandError, CorruptState, SettingError, Unavailable
from tfraft.node.reporting.status import Event, EventKind

pytestmark = TAKES_SECONDS

Verb = Callable[[MemoryCluster], Coroutine[Any, Any, object]]


def member_of(cluster: AnyCluster, server_id: str) -> Member:
    return next(member for member in cluster.members if member.server_id == server_id)


@pytest.mark.parametrize(
    ("verb", "why"),
    [
        (lambda cluster: cluster.stop_node("n9"), "there is no node n9; the nodes are n1 n2 n3"),
        (lambda cluster: cluster.status("n9"), "there is no node n9"),
        (lambda cluster: cluster.partition([["n1"], ["n9"]]), "there is no node n9"),
        (lambda cluster: cluster.slow("n9", 1.0), "there is no node n9"),
        (lambda cluster: cluster.remove("n9"), "there is no node n9"),
        (lambda cluster: cluster.start_node("n1"), "n1 is already running"),
        (lambda cluster: cluster.stop_node("n3"), "n3 is not running: it was killed"),
        (lambda cluster: cluster.kill_node("n3"), "n3 is not running: it was killed"),
        (lambda cluster: cluster.log("n3", 1, 9), "n3 is not running: it was killed"),
        (lambda cluster: cluster.add("n3"), "n3 is not running: it was killed"),
        (lambda cluster: cluster.partition([["n1", "n2"], ["n2"]]), "n2 cannot be on two sides"),
        (lambda cluster: cluster.slow("n1", -1.0), "a delay must be 0 s or more"),
        (lambda cluster: cluster.slow_disk("n9", 1.0), "there is no node n9"),
        (lambda cluster: cluster.slow_disk("n1", -1.0), "a delay must be 0 s or more"),
        (lambda cluster: cluster.lose("n9", 0.2), "there is no node n9"),
        (lambda cluster: cluster.lose("n1", 20), "the share of lost messages must be from 0 to 1, not 20"),
        (lambda cluster: cluster.slow_link("n1", "n1", 1.0), "n1 has no link to itself"),
        (lambda cluster: cluster.inject("kill", "n1"), 'there is no fault "kill" to inject; choose one of slow, '),
        (lambda cluster: cluster.inject("slow-link", "n1"), "slow-link needs two nodes"),
        (lambda cluster: cluster.inject("slow", "n1", amount=float("inf")), "a delay must be 0 s or more, not inf"),
    ],
)
@pytest.mark.virtual_time
async def test_operation_on_a_missing_node_or_in_the_wrong_state_changes_nothing(verb: Verb, why: str) -> None:
    async with MemoryCluster() as cluster:
        await cluster.kill_node("n3")
        with pytest.raises(SettingError, match=why):
            await verb(cluster)
        assert [member.state for member in cluster.members] == ["running", "running", "killed"]
        await cluster.set("k", "v")


@pytest.mark.virtual_time
async def test_operation_on_a_cluster_that_is_not_started_is_refused() -> None:
    with pytest.raises(SettingError, match="async with"):
        await MemoryCluster().heal()


@pytest.mark.virtual_time
async def test_cluster_can_be_started_only_once() -> None:
    cluster = MemoryCluster()
    async with cluster:
        pass
    with pytest.raises(SettingError, match="started once"):
        await cluster.__aenter__()


def test_observer_that_raises_does_not_affect_the_cluster(caplog: pytest.LogCaptureFixture) -> None:
    def broken(event: Event) -> None:
        raise ValueError("I am broken")

    async def main() -> None:
        told: list[Event] = []
        cluster = MemoryCluster()
        cluster.observe(broken)
        cluster.observe(told.append)
        async with cluster:
            await cluster.set("k", "v")
        assert EventKind.LEADER in [event.kind for event in told]

    run(main())
    assert "an observer of the cluster failed" in caplog.text


async def test_node_is_removed_again_if_it_could_not_be_added(tmp_path: Path) -> None:
    async with MemoryCluster(data=tmp_path) as cluster:
        for server_id in others(cluster):
            await cluster.stop_node(server_id)
        lonely, _ = leader_of(cluster)

        async def follows() -> bool:
            status = await cluster.status(lonely)
            return status is not None and status.role != "leader"

        await until(follows)
        server_id, answer = await cluster.add(timeout_s=0.2)
        assert (server_id, answer.status) == ("n4", AnswerStatus.NOT_LEADER)
        assert "1 of 3 left: no quorum" in answer.reason
        assert [member.server_id for member in cluster.members] == ["n1", "n2", "n3"]
    assert "n4" not in (tmp_path / "cluster.toml").read_text()


def test_new_node_is_removed_again_if_it_cannot_start(tmp_path: Path) -> None:
    (tmp_path / "cluster.toml").write_text('format = 1\ncluster_id = "c"\nkind = "memory"\nstate = "json"\n')
    (tmp_path / "n4.json").write_text("{")

    async def main() -> None:
        async with MemoryCluster(data=tmp_path) as cluster:
            with pytest.raises(CorruptState, match=r"n4\.json is damaged"):
                await cluster.add()
            assert [member.server_id for member in cluster.members] == ["n1", "n2", "n3"]
            (tmp_path / "n4.json").unlink()
            assert (await cluster.add("n4"))[1].status is AnswerStatus.OK

    run(main())


@pytest.mark.virtual_time
async def test_cluster_without_a_leader_in_time_starts_with_a_remark(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(managed_cluster, "LEADER_TIMEOUT_S", 0.01)

    async with MemoryCluster() as cluster:
        assert cluster.info.remarks == ("there is no leader after 0.01 s",)
        await cluster.set("k", "v")


@pytest.mark.virtual_time
async def test_names_of_new_nodes_are_never_reused() -> None:
    async with MemoryCluster() as cluster:
        assert (await cluster.add())[0] == "n4"
        assert (await cluster.remove("n4")).status is AnswerStatus.OK
        assert (await cluster.add())[0] == "n5"
        assert (await cluster.add("extra"))[1].status is AnswerStatus.OK


@pytest.mark.virtual_time
async def test_restarted_nodes_are_still_partitioned() -> None:
    """A partition is a fault of the network, not of the nodes."""
    async with MemoryCluster() as cluster:
        await cluster.set("k", "v")
        await cluster.partition([["n1"], ["n2"], ["n3"]])
        for server_id in ("n1", "n2", "n3"):
            await cluster.kill_node(server_id)
            await cluster.start_node(server_id)
        with pytest.raises(Unavailable):
            await cluster.execute([b"GET", b"k"], timeout_s=1.0)
        await cluster.heal()
        assert await cluster.get("k") == b"v"


@pytest.mark.virtual_time
async def test_node_added_during_a_partition_belongs_to_the_group_of_unnamed_nodes() -> None:
    async with MemoryCluster() as cluster:
        await cluster.partition([["n1", "n2", "n3"]])
        server_id, answer = await cluster.add(timeout_s=0.3)
        assert answer.status is AnswerStatus.TIMEOUT
        status = await cluster.status(server_id)
        assert status is not None
        assert status.current_term == 0
        await cluster.heal()
        await caught_up(cluster, server_id)


@BOTH_KINDS
async def test_node_stops_after_a_disk_failure_and_can_be_restarted(kind: str, tmp_path: Path) -> None:
    """§3.8: it acknowledges nothing more, and trusts only what it reads from the disk after a restart."""
    events: list[Event] = []
    cluster = make(kind, data=tmp_path, state="json")
    cluster.observe(events.append)
    async with cluster:
        await cluster.set("k", "v")
        node = others(cluster)[0]
        in_the_way = await make_saves_fail(tmp_path, node)
        await cluster.set("k", "w")

        async def failed() -> bool:
            return member_of(cluster, node).state is NodeState.FAILED

        await until(failed)
        assert f"{node}.json could not be saved: " in member_of(cluster, node).detail
        assert [event.server_id for event in events if event.kind is EventKind.STOPPED] == [node]
        in_the_way.rmdir()
        await cluster.start_node(node)
        await caught_up(cluster, node)


def test_cluster_lacks_only_the_client_methods_that_the_docs_name():
    missing = {name for name in dir(AsyncClient) if not name.startswith("_")} - set(dir(MemoryCluster))
    settings = {"reading", "using", "with_deadline", "with_timeout"}
    locks = {"lock", "election", "holders", "observe_holders"}
    assert missing == {"pipeline", "transact", "transaction", "execute_command", "close", "borrowed", *locks, *settings}


@pytest.mark.virtual_time
async def test_cluster_sees_the_transaction_of_its_client_after_that_was_closed():
    async with MemoryCluster(3) as cluster:
        async with cluster.as_client() as client, client.transaction() as transaction:
            transaction.set("a", 1)
        assert [key async for key in cluster.scan_iter()] == [b"a"]


@pytest.mark.virtual_time
async def test_client_of_a_cluster_can_return_text():
    async with MemoryCluster(1) as cluster:
        await cluster.set("a", "é")
        assert await cluster.as_client(decode_responses=True).get("a") == "é"


@pytest.mark.parametrize("words", [["SET", "a", "1"], [b"SET", "a", 1], [b"SET", b"a", bytearray(b"1")]])
@pytest.mark.virtual_time
async def test_execute_accepts_text_and_numbers(words):
    async with MemoryCluster(1) as cluster:
        assert await cluster.client.execute(words) == b"+OK\r\n"
        assert await cluster.execute(["GET", "a"]) == b"$1\r\n1\r\n"


@pytest.mark.virtual_time
async def test_execute_names_the_type_of_an_invalid_argument():
    async with MemoryCluster(1) as cluster:
        with pytest.raises(CommandError, match="not NoneType"):
            await cluster.client.execute([b"SET", b"a", None])


async def test_blocking_command_given_as_text_waits():
    async with MemoryCluster(1) as cluster:
        popping = asyncio.create_task(cluster.execute(["BLPOP", "jobs", 0]))
        await cluster.set("earlier", 1)  # The BLPOP has reached the log by now.
        await cluster.rpush("jobs", "first")
        assert b"first" in await popping


@pytest.mark.virtual_time
async def test_cluster_without_a_majority_stops_without_confirming_a_large_reply():
    loop = asyncio.get_running_loop()
    async with make("memory", 3) as cluster:
        await cluster.rpush("jobs", bytes(2_000))
        await cluster.lpop("jobs")
        for follower in others(cluster):
            await cluster.kill_node(follower)
        began_at = loop.time()
    assert loop.time() - began_at < 0.1
