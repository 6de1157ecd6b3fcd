"""RemoteCluster: a cluster of independent servers, found from any of their addresses, used, inspected and observed."""

import pytest

from tests.support.cluster_lab import until
from tests.support.hosted import Hosted
from tests.support.recorder import eventually
from tests.support.systems import TAKES_SECONDS
from tfraft.adapters.network.grpc.admin_client import AdminClient
from tfraft.clusters.cluster import NodeState
from tfraft.clusters.remote.cluster import RemoteCluster
from tfraft.core.requests import AddServer, AnswerStatus, Consistency, TransferLeadership
from tfraft.errors import SettingError, Unavailable
from tfraft.node.reporting.status import Event, EventKind
from tfraft.server.health.survey import Survey
from tfraft.server.joining.join import find_cluster
from tfraft.trace.step import Network

pytestmark = TAKES_SECONDS


async def until_leader(cluster: RemoteCluster, name: str) -> None:
    async def known() -> bool:
        return cluster.leader is not None and cluster.leader[0] == name

    await until(known)


async def test_remote_cluster_finds_all_members_from_one_address() -> None:
    async with Hosted("n1", "n2", "n10") as hosted:
        leader = await hosted.leader()
        async with RemoteCluster([hosted.address("n2")]) as cluster:
            assert [member.server_id for member in cluster.members] == ["n1", "n2", "n10"]
            assert all(member.state is NodeState.RUNNING for member in cluster.members)
            assert cluster.leader == (leader, hosted.nodes[leader].status().current_term)
            await cluster.set("a", "1")
            assert await cluster.get("a") == b"1"
            status = await cluster.status("n10")
            assert status is not None
            assert status.server_id == "n10"
            assert [entry.kind for entry in await cluster.log(leader, 1, 1)] == ["no-op"]
            assert cluster.info.kind == "remote"


async def test_remote_cluster_ignores_an_unreachable_address_if_another_answers() -> None:
    async with Hosted("n1") as hosted:
        await hosted.leader()
        async with RemoteCluster([hosted.address("unknown"), hosted.address("n1")]) as cluster:
            await cluster.set("a", "1")


async def test_remote_cluster_waits_longer_if_no_server_answers_in_time(monkeypatch) -> None:
    monkeypatch.setattr("tfraft.server.health.survey.STATUS_TIMEOUT_S", 1e-9)

    async with Hosted("n1") as hosted, RemoteCluster(hosted.addresses) as cluster:
        assert await cluster.incr("n") == 1


async def test_remote_cluster_without_any_answer_raises_an_error_with_the_addresses() -> None:
    async with Hosted() as hosted:
        addresses = hosted.address("n1"), hosted.address("n2")
        with pytest.raises(Unavailable, match=f"no server answers at {addresses[0]}, {addresses[1]}"):
            async with RemoteCluster(addresses):
                pass
        with pytest.raises(SettingError, match="no address is given"):
            RemoteCluster([])


async def test_remote_cluster_refuses_a_server_that_has_not_joined_a_cluster() -> None:
    async with Hosted() as hosted:
        await hosted.start("n1")
        with pytest.raises(Unavailable, match="n1 answers, but has not joined a cluster yet"):
            async with RemoteCluster(hosted.addresses):
                pass


async def test_remote_cluster_must_be_used_in_async_with() -> None:
    with pytest.raises(SettingError, match="use it in `async with`"):
        await RemoteCluster(["127.0.0.1:1"]).execute([b"DBSIZE"])


@pytest.mark.ci
async def test_remote_cluster_reports_leader_changes_and_unreachable_servers() -> None:
    async with Hosted("n1", "n2", "n3") as hosted:
        leader = await hosted.leader()
        events: list[Event] = []
        other = next(name for name in hosted.nodes if name != leader)
        cluster = RemoteCluster([hosted.address(other)])
        cluster.observe(events.append)
        async with cluster:
            await cluster.set("a", "1")
            await hosted.stop(leader)
            await until_leader(cluster, await hosted.leader())
            assert await cluster.get("a") == b"1"
            assert await cluster.status(leader) is None

            async def is_missed() -> bool:
                states = {member.server_id: member for member in cluster.members}
                return states[leader].state is NodeState.FAILED and "no answer at" in states[leader].detail

            await until(is_missed)
            await hosted.start(leader)

            async def is_back() -> bool:
                return all(member.state is NodeState.RUNNING for member in cluster.members)

            await until(is_back)
        kinds = [event.kind for event in events if event.server_id != leader]
        assert EventKind.LEADER in kinds
        assert [event.server_id for event in events if event.kind is EventKind.STARTED].count(other) == 1


async def test_error_without_a_quorum_names_the_unreachable_servers() -> None:
    async with Hosted("n1", "n2", "n3") as hosted:
        await hosted.leader()
        async with RemoteCluster(hosted.addresses) as cluster:
            await hosted.stop("n2")
            await hosted.stop("n3")

            async def is_known() -> bool:
                return sum(member.state is NodeState.FAILED for member in cluster.members) == 2

            await until(is_known)
            with pytest.raises(Unavailable, match="n2 n3 cannot be reached, 1 of 3 left"):
                await cluster.execute([b"GET", b"a"], timeout_s=0.3)

            async def leads_no_more() -> bool:
                return cluster.leader is None

            await until(leads_no_more)


async def test_learner_becomes_a_voter_and_a_member_is_removed() -> None:
    async with Hosted("n1", "n2") as hosted:
        await hosted.leader()
        await hosted.start("n3")
        async with RemoteCluster(hosted.addresses[:1]) as cluster:
            learner = AddServer("n3", hosted.address("n3"), learner=True)
            assert (await cluster.ask(learner)).status is AnswerStatus.OK
            assert [member.server_id for member in cluster.members] == ["n1", "n2", "n3"]
            assert (await cluster.add("n3"))[1].status is AnswerStatus.OK
            leader = await cluster.status(await hosted.leader())
            assert leader is not None
            assert set(leader.voters) == {"n1", "n2", "n3"}
            assert (await cluster.change(["n1", "n2"])).status is AnswerStatus.OK
            assert [member.server_id for member in cluster.members] == ["n1", "n2"]


async def test_leadership_is_transferred_on_request_and_a_member_is_removed() -> None:
    async with Hosted("n1", "n2", "n3") as hosted:
        leader = await hosted.leader()
        follower = next(name for name in hosted.nodes if name != leader)
        async with RemoteCluster(hosted.addresses) as cluster:
            assert (await cluster.ask(TransferLeadership(follower))).status is AnswerStatus.OK
            await until_leader(cluster, follower)
            assert (await cluster.remove(leader)).status is AnswerStatus.OK
            assert leader not in [member.server_id for member in cluster.members]
            assert await cluster.execute([b"DBSIZE"], 5.0, Consistency.STALE, 60.0) == b":0\r\n"


async def test_remote_cluster_refuses_process_control_and_names_the_alternative() -> None:
    async with Hosted("n1") as hosted:
        await hosted.leader()
        async with RemoteCluster(hosted.addresses) as cluster:
            for refused, told in [
                (cluster.stop_node("n1"), "cannot stop n1 in a cluster of tf-raft serve. Send SIGTERM"),
                (cluster.kill_node("n1"), "cannot kill n1 in a cluster of tf-raft serve. Send SIGKILL"),
                (
                    cluster.start_node("n1"),
                    "cannot start n1 in a cluster of tf-raft serve. Start it there: tf-raft serve --id n1",
                ),
                (cluster.partition([["n1"]]), "cannot cut the network"),
                (cluster.heal(), "cannot repair the network"),
                (cluster.slow("n1", 1.0), "cannot slow the network down"),
                (cluster.lose("n1", 0.2), "cannot lose messages on purpose"),
                (cluster.slow_disk("n1", 1.0), "cannot slow a disk down"),
                (cluster.add("n9"), f"tf-raft serve --id n9 --join {hosted.address('n1')} --data-dir DIR"),
                (cluster.add(), "Start the server on its own machine to join"),
                (cluster.change(["n1", "n9"]), "n9 is not in the cluster"),
                (cluster.status("n9"), "there is no node n9; the nodes are n1"),
                (cluster.remove("n9"), "there is no node n9"),
            ]:
                with pytest.raises(SettingError, match=told):
                    await refused


async def test_independent_server_refuses_network_faults() -> None:
    async with Hosted("n1") as hosted:
        admin = AdminClient(hosted.address("n1"))
        with pytest.raises(Unavailable, match="does not support network faults"):
            await admin.links(Network(cuts=[("n1", "n2")]))
        await admin.close()


def fail(event: Event) -> None:
    raise RuntimeError("no eyes")


async def test_observer_that_fails_does_not_affect_other_observers() -> None:
    async with Hosted("n1") as hosted:
        await hosted.leader()
        events: list[Event] = []
        cluster = RemoteCluster(hosted.addresses)
        cluster.observe(fail)
        cluster.observe(events.append)
        async with cluster:

            async def has_events() -> bool:
                return bool(events)

            await until(has_events)


async def test_given_address_of_a_server_is_preferred_to_its_advertised_address() -> None:
    """There may be a proxy between client and server."""
    async with Hosted("n1", "n2") as hosted:
        await hosted.leader()
        port = hosted.address("n1").rpartition(":")[2]
        survey = Survey([f"localhost:{port}"])
        picture = await survey.query()
        await survey.close()
        assert picture.addresses == {"n1": f"localhost:{port}", "n2": hosted.address("n2")}
        assert set(picture.statuses) == {"n1", "n2"}


async def test_find_cluster_returns_the_cluster_id_through_the_leader() -> None:
    async with Hosted("n1", "n2") as hosted:
        leader = await hosted.leader()
        follower = next(name for name in hosted.nodes if name != leader)
        assert await find_cluster([hosted.address(follower)], "n3") == "c" * 32
        with pytest.raises(SettingError, match=r"n2 is already a member, and runs at .*: give each server its own"):
            await find_cluster([hosted.address(follower)], "n2")


async def test_change_of_members_is_unavailable_if_no_server_answers_any_more():
    async with Hosted("n1") as hosted, RemoteCluster(hosted.addresses) as cluster:
        await hosted.stop("n1")
        await eventually(lambda: cluster.latest_status is None)
        with pytest.raises(Unavailable, match="n1 cannot be reached"):
            await cluster.add("n1")
