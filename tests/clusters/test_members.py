"""The members of a whole cluster: learners, several changes in one step, and names that are never reused (ch. 4)."""

from pathlib import Path

import pytest

from tests.support.cluster_lab import BOTH_KINDS, AnyCluster, caught_up, leader_of, make, others, until
from tests.support.systems import takes_long
from tfraft.clusters.cluster import NodeState
from tfraft.core.requests import AnswerStatus, RemoveServer, UpdateServer
from tfraft.errors import SettingError
from tfraft.node.reporting.status import Event, EventKind, NodeStatus


def names(cluster: AnyCluster) -> list[str]:
    """The names of the nodes of the cluster."""
    return [member.server_id for member in cluster.members]


async def leaders_view(cluster: AnyCluster) -> NodeStatus:
    """The status of the leader."""
    status = await cluster.status(leader_of(cluster)[0])
    assert status is not None
    return status


@BOTH_KINDS
async def test_learner_receives_all_entries_and_votes_only_after_it_is_added_as_voter(kind: str) -> None:
    """§4.2.1."""
    async with make(kind, calm=True) as cluster:
        await cluster.set("k", "v")
        server_id, answer = await cluster.add(learner=True)
        assert (server_id, answer.status) == ("n4", AnswerStatus.OK)
        await caught_up(cluster, "n4")
        status = await leaders_view(cluster)
        assert (set(status.voters), set(status.learners)) == ({"n1", "n2", "n3"}, {"n4"})
        server_id, answer = await cluster.add("n4")
        assert answer.status is AnswerStatus.OK
        status = await leaders_view(cluster)
        assert (set(status.voters), set(status.learners)) == ({"n1", "n2", "n3", "n4"}, set())


@pytest.mark.virtual_time
async def test_learner_can_be_removed() -> None:
    async with make("memory") as cluster:
        await cluster.add(learner=True)
        assert (await cluster.remove("n4")).status is AnswerStatus.OK
        assert names(cluster) == ["n1", "n2", "n3"]


@takes_long
@BOTH_KINDS
async def test_three_nodes_are_replaced_by_three_others_in_one_step(kind: str, tmp_path: Path) -> None:
    """§4.3: with joint consensus. The new nodes are started, the old ones stop, and no data is lost."""
    async with make(kind, data=tmp_path) as cluster:
        await cluster.set("k", "v")
        answer = await cluster.change(["n4", "n5", "n6"])
        assert answer.status is AnswerStatus.OK
        assert names(cluster) == ["n4", "n5", "n6"]
        assert await cluster.get("k") == b"v"

        async def one_of_them_leads() -> bool:
            return cluster.leader is not None and cluster.leader[0] in ("n4", "n5", "n6")

        await until(one_of_them_leads)
        status = await leaders_view(cluster)
        assert set(status.voters) == {"n4", "n5", "n6"}
        assert (set(status.old_voters), set(status.removed)) == (set(), {"n1", "n2", "n3"})
    async with make(kind, data=tmp_path) as cluster:
        assert names(cluster) == ["n4", "n5", "n6"]
        assert await cluster.get("k") == b"v"


async def test_refused_membership_change_leaves_no_new_node(tmp_path: Path) -> None:
    async with make("memory", data=tmp_path) as cluster:
        await cluster.remove("n3")
        for voters, why in (([], "a cluster needs a voter"), (["n1", "n3", "n4"], "n3 was removed")):
            answer = await cluster.change(voters)
            assert answer.status is AnswerStatus.REFUSED
            assert why in answer.reason
            assert names(cluster) == ["n1", "n2"]
        assert "n4" not in (tmp_path / "cluster.toml").read_text()


@pytest.mark.virtual_time
async def test_change_to_the_current_voters_does_nothing() -> None:
    async with make("memory") as cluster:
        answer = await cluster.change(["n1", "n2", "n3"])
        assert (answer.status, answer.reason) == (AnswerStatus.OK, "these are already the voters")
        assert names(cluster) == ["n1", "n2", "n3"]


@pytest.mark.virtual_time
async def test_membership_change_with_unknown_outcome_stops_no_node() -> None:
    """The change may still be committed, so both the old and the new nodes are needed."""
    async with make("memory") as cluster:
        await cluster.set("k", "v")
        leader, _ = leader_of(cluster)
        await cluster.partition([[leader, *others(cluster)]])
        answer = await cluster.change(["n4", "n5", "n6"], timeout_s=0.3)
        assert answer.status is AnswerStatus.TIMEOUT
        assert names(cluster) == ["n1", "n2", "n3", "n4", "n5", "n6"]
        await cluster.heal()
        assert await cluster.get("k") == b"v"


@takes_long
@BOTH_KINDS
async def test_name_of_a_removed_node_is_never_reused(kind: str, tmp_path: Path) -> None:
    """Votes and replies under that name may still count; this also holds after a restart of the cluster."""
    async with make(kind, data=tmp_path) as cluster:
        assert (await cluster.add())[0] == "n4"
        assert (await cluster.remove("n4")).status is AnswerStatus.OK
        server_id, answer = await cluster.add("n4")
        assert (server_id, answer.status) == ("n4", AnswerStatus.REFUSED)
        assert answer.reason == "n4 was removed from this cluster, and its id cannot be reused: choose another one"
        assert names(cluster) == ["n1", "n2", "n3"]
    async with make(kind, data=tmp_path) as cluster:
        server_id, answer = await cluster.add()
        assert (server_id, answer.status) == ("n5", AnswerStatus.OK), answer.reason


@BOTH_KINDS
async def test_node_removed_by_another_client_stops_and_emits_an_event(kind: str) -> None:
    """§4.2.2: the leader notifies it after the removal is committed."""
    events: list[Event] = []
    cluster = make(kind)
    cluster.observe(events.append)
    async with cluster:
        await cluster.set("k", "v")
        gone = others(cluster)[0]

        async def is_observed() -> bool:
            return gone in [event.server_id for event in events]

        await until(is_observed)  # A process that has stopped accepts no listener for its events.
        await cluster.client.ask(RemoveServer(gone), 10.0)

        async def told() -> bool:
            return (gone, EventKind.REMOVED) in [(event.server_id, event.kind) for event in events]

        await until(told)
        assert (await cluster.remove(gone)).status is AnswerStatus.OK
        assert gone not in names(cluster)


@pytest.mark.virtual_time
async def test_address_change_of_a_server_is_replicated() -> None:
    async with make("memory") as cluster:
        node = others(cluster)[0]
        answer = await cluster.ask(UpdateServer(node, node))
        assert (answer.status, answer.reason) == (AnswerStatus.OK, f"{node} already has the address {node}")
        assert (await cluster.ask(UpdateServer(node, "elsewhere"))).status is AnswerStatus.OK
        assert (await leaders_view(cluster)).voters[node] == "elsewhere"
        answer = await cluster.ask(UpdateServer("n9", "x"))
        assert (answer.status, answer.reason) == (AnswerStatus.REFUSED, "n9 is not a member")


@pytest.mark.virtual_time
async def test_membership_change_waits_for_a_named_node_that_is_stopped() -> None:
    """A new voter has to catch up first; a stopped voter keeps its vote."""
    async with make("memory", 5) as cluster:
        stopped = others(cluster)[0]
        await cluster.stop_node(stopped)
        answer = await cluster.change([one for one in names(cluster) if one != others(cluster)[-1]])
        assert answer.status is AnswerStatus.OK
        assert len(names(cluster)) == 4
        assert {one.server_id: one.state for one in cluster.members}[stopped] is NodeState.STOPPED


@pytest.mark.parametrize("name", ["", "../n1", "n 1"])
async def test_node_name_that_is_not_a_valid_file_name_is_refused_with_a_data_directory(
    name: str, tmp_path: Path
) -> None:
    async with make("memory", data=tmp_path) as cluster:
        if name:
            with pytest.raises(SettingError):
                await cluster.add(name)
        with pytest.raises(SettingError):
            await cluster.change(["n1", "n2", name])
        assert names(cluster) == ["n1", "n2", "n3"]
