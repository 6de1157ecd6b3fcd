"""Normal use of a local cluster of either kind: commands, and changes of its nodes meanwhile."""

import asyncio
from pathlib import Path

import pytest

from tests.support.cluster_lab import BOTH_KINDS, caught_up, leader_after, leader_of, make, others
from tests.support.systems import takes_long
from tfraft.clusters.cluster import NodeState
from tfraft.core.requests import AnswerStatus, RemoveServer
from tfraft.errors import CommandError, OutcomeUnknown, SettingError, Unavailable
from tfraft.node.reporting.status import Event, EventKind
from tfraft.store.replies import Simple, parse


@pytest.mark.virtual_time
async def test_nine_commands_return_the_replies_of_the_store() -> None:
    async with make("memory") as cluster:
        await cluster.set("greeting", "hello “world”: a b")
        assert await cluster.get("greeting") == "hello “world”: a b".encode()
        await cluster.set(b"\x00\xff", b"")
        assert await cluster.get(b"\x00\xff") == b""
        assert await cluster.get("Greeting") is None
        assert await cluster.hset("user", {"name": "Ada", "site": "https://a.b/c"}) == 2
        assert await cluster.hget("user", "site") == b"https://a.b/c"
        assert await cluster.hget("user", "age") is None
        assert await cluster.hdel("user", "name", "age") == 1
        assert await cluster.sset("colours", "red", "Green", "red") == 2
        assert await cluster.shas("colours", "Green") is True
        assert await cluster.shas("colours", "green") is False
        assert await cluster.sdel("colours", "red", "blue") == 1
        assert await cluster.delete("user", "colours", "nothing") == 2
        assert parse(await cluster.execute([b"type", b"greeting"])) == Simple("string")


@pytest.mark.virtual_time
async def test_type_conflict_is_an_error_and_changes_nothing() -> None:
    async with make("memory") as cluster:
        await cluster.set("k", "v")
        with pytest.raises(CommandError, match="WRONGTYPE"):
            await cluster.hset("k", {"a": "b"})
        assert await cluster.get("k") == b"v"
        await caught_up(cluster, "n1", "n2", "n3")


@BOTH_KINDS
async def test_cluster_describes_itself_its_nodes_and_its_leader(kind: str) -> None:
    events: list[Event] = []
    cluster = make(kind, calm=True)
    cluster.observe(events.append)
    async with cluster:
        assert cluster.info.kind == {"memory": "memory", "tcp": "TCP"}[kind]
        assert cluster.info.data_dir is None
        assert [member.server_id for member in cluster.members] == ["n1", "n2", "n3"]
        assert {member.state for member in cluster.members} == {NodeState.RUNNING}
        assert len({member.address for member in cluster.members}) == 3
        leader, term = leader_of(cluster)
        status = await cluster.status(leader)
        assert status is not None
        assert (status.server_id, status.role, status.current_term) == (leader, "leader", term)
        assert set(status.voters) == {"n1", "n2", "n3"}
        await cluster.set("k", "v")
        entries = await cluster.log(leader, 1, 99)
        assert [entry.kind for entry in entries] == ["no-op", "session", "command"]
    elected = [event for event in events if event.kind is EventKind.LEADER]
    assert (elected[-1].server_id, elected[-1].term) == (leader, term)
    stopped = [event.server_id for event in events if event.kind is EventKind.STOPPED]
    assert sorted(stopped) == ["n1", "n2", "n3"]


@takes_long
@BOTH_KINDS
async def test_write_succeeds_after_the_leader_is_killed_and_the_leader_recovers_its_state(kind: str) -> None:
    """§5.4: the cluster works while a majority runs; a restarted server takes part again (§3.8)."""
    async with make(kind) as cluster:
        await cluster.set("before", "1")
        old, old_term = leader_of(cluster)
        await cluster.kill_node(old)
        assert cluster.leader is None
        assert await cluster.status(old) is None
        await cluster.set("after", "2")
        assert await cluster.get("before") == b"1"
        assert await leader_after(cluster, old_term) != old
        await cluster.start_node(old)
        await caught_up(cluster, old)
        entries = await cluster.log(old, 1, 99)
        assert sum(entry.kind == "command" for entry in entries) == 2


@takes_long
@BOTH_KINDS
async def test_data_is_intact_after_all_nodes_were_stopped_or_killed(kind: str) -> None:
    async with make(kind) as cluster:
        await cluster.set("k", "v")
        await cluster.stop_node("n1")
        await cluster.kill_node("n2")
        await cluster.stop_node("n3")
        with pytest.raises(Unavailable, match="n1 n2 n3 not running"):
            await cluster.execute([b"GET", b"k"], timeout_s=0.2)
        for server_id in ("n1", "n2", "n3"):
            await cluster.start_node(server_id)
        assert await cluster.get("k") == b"v"


@BOTH_KINDS
async def test_added_node_receives_all_entries_and_a_vote(kind: str) -> None:
    """§4.2.1."""
    async with make(kind) as cluster:
        for number in range(20):
            await cluster.set(f"k{number}", "v")
        server_id, answer = await cluster.add()
        assert (server_id, answer.status) == ("n4", AnswerStatus.OK)
        await caught_up(cluster, "n4")
        status = await cluster.status("n4")
        assert status is not None
        assert set(status.voters) == {"n1", "n2", "n3", "n4"}
        # Three of four nodes are a quorum, so n4 must have a vote now.
        await cluster.kill_node(next(name for name in others(cluster) if name != "n4"))
        await cluster.set("last", "v")
        _, again = await cluster.add("n4")
        assert again.status is AnswerStatus.OK


@BOTH_KINDS
async def test_leader_can_be_removed_and_the_others_continue(kind: str) -> None:
    """§4.2.2."""
    async with make(kind) as cluster:
        await cluster.set("k", "v")
        old, term = leader_of(cluster)
        answer = await cluster.remove(old)
        assert answer.status is AnswerStatus.OK
        assert old not in [member.server_id for member in cluster.members]
        assert await cluster.get("k") == b"v"
        status = await cluster.status(await leader_after(cluster, term))
        assert status is not None
        assert old not in status.voters
        with pytest.raises(SettingError, match=f"there is no node {old}"):
            await cluster.stop_node(old)


@BOTH_KINDS
async def test_isolated_leader_is_replaced_and_becomes_a_follower_after_the_heal(kind: str) -> None:
    """§6.2, §3.6.1: the minority cannot commit, and its uncommitted entries are replaced."""
    async with make(kind) as cluster:
        await cluster.set("k", "old")
        old, term = leader_of(cluster)
        await cluster.partition([[old]])
        assert await leader_after(cluster, term) != old
        await cluster.set("k", "new")
        await cluster.heal()
        await caught_up(cluster, "n1", "n2", "n3")
        assert await cluster.get("k") == b"new"


@takes_long
@BOTH_KINDS
async def test_request_without_a_quorum_times_out_and_names_the_missing_nodes(kind: str) -> None:
    async with make(kind) as cluster:
        await cluster.set("k", "v")
        gone = others(cluster)
        for server_id in gone:
            await cluster.kill_node(server_id)
        missing = rf"no answer in 0\.3 s: {' '.join(gone)} not running, 1 of 3 left: no quorum, which is 2"
        with pytest.raises((OutcomeUnknown, Unavailable), match=missing):
            await cluster.execute([b"SET", b"k", b"w"], timeout_s=0.3)
        with pytest.raises(Unavailable, match=missing):
            await cluster.execute([b"GET", b"k"], timeout_s=0.3)
        await cluster.start_node(gone[0])
        assert await cluster.get("k") in (b"v", b"w")


@pytest.mark.virtual_time
async def test_error_claims_no_quorum_for_a_majority_that_is_partitioned() -> None:
    async with make("memory") as cluster:
        await cluster.kill_node("n3")
        await cluster.partition([["n1"], ["n2"]])
        with pytest.raises(Unavailable, match=r"n3 not running, 2 of 3 left; the network is partitioned"):
            await cluster.execute([b"GET", b"k"], timeout_s=0.3)


@pytest.mark.virtual_time
async def test_partition_without_a_majority_is_named_in_the_error() -> None:
    async with make("memory") as cluster:
        await cluster.partition([["n1"], ["n2"]])
        with pytest.raises(Unavailable, match=r"the network is partitioned: n1 \| n2"):
            await cluster.execute([b"GET", b"k"], timeout_s=0.3)
        await cluster.heal()
        await cluster.set("k", "v")


@BOTH_KINDS
async def test_slow_leader_delays_writes_and_a_slow_follower_does_not(kind: str) -> None:
    loop = asyncio.get_running_loop()
    async with make(kind, calm=True) as cluster:
        leader, _ = leader_of(cluster)
        # Below the election timeout, so that it causes no election.
        await cluster.slow(leader, 0.06)
        started = loop.time()
        await cluster.set("k", "v")
        assert loop.time() - started > 0.1
        await cluster.heal()
        await cluster.slow(others(cluster)[0], 60.0)
        await cluster.set("k", "w")  # It would time out if it waited for the follower.


@pytest.mark.virtual_time
async def test_two_clusters_in_one_process_are_independent() -> None:
    async with make("memory") as one, make("memory") as other:
        await one.set("k", "one")
        await other.set("k", "other")
        assert await one.get("k") == b"one"
        await one.delete("k")
        assert await other.get("k") == b"other"


@pytest.mark.virtual_time
async def test_cluster_is_usable_after_a_cancelled_request() -> None:
    async with make("memory") as cluster:
        waiting = asyncio.create_task(cluster.set("k", "v"))
        await asyncio.sleep(0)
        waiting.cancel()
        with pytest.raises(asyncio.CancelledError):
            await waiting
        await cluster.set("k", "w")
        assert await cluster.get("k") == b"w"


@BOTH_KINDS
async def test_data_is_loaded_after_a_restart_of_the_cluster(kind: str, tmp_path: Path) -> None:
    async with make(kind, data=tmp_path / "demo") as cluster:
        assert cluster.info.data_dir == str(tmp_path / "demo")
        await cluster.set("k", "v")
        await cluster.add()
        addresses = [member.address for member in cluster.members]
    async with make(kind, data=tmp_path / "demo") as cluster:
        assert await cluster.get("k") == b"v"
        assert [member.address for member in cluster.members] == addresses


@pytest.mark.virtual_time
async def test_repeated_removal_of_a_node_succeeds_and_stops_it() -> None:
    """The answer to the first request may have been lost."""
    async with make("memory", 4) as cluster:
        gone = others(cluster)[0]
        await cluster.client.ask(RemoveServer(gone), 10.0)
        answer = await cluster.remove(gone)
        assert answer.status is AnswerStatus.OK
        assert len(cluster.members) == 3
