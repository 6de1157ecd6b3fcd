"""Identification between servers over gRPC: calls from or for another cluster, version or server are refused with a
reason."""

import asyncio
import logging
from collections.abc import AsyncIterator, Iterable

import pytest
from grpc import StatusCode

from tests.adapters.network.grpc_lab import OK, foreign_server, raw_client, serving, status_of, streaming, unary
from tests.support.recorder import Recorder, eventually, run, vote
from tfraft.adapters.network import raft_pb2 as pb
from tfraft.adapters.network.connector import Connector
from tfraft.adapters.network.grpc import peer as peer_module
from tfraft.adapters.network.grpc.channel import Context
from tfraft.adapters.network.grpc.peer import connect, connector, identify
from tfraft.adapters.network.grpc.server import GrpcServer
from tfraft.adapters.network.tcp.frames import read_hello
from tfraft.adapters.network.wire.identity import Claim, Identification, Identity, LeaderInfo, Versions
from tfraft.adapters.network.wire.messages import VERSION
from tfraft.core.configuration import Configuration
from tfraft.core.requests import Answer, AnswerStatus, ClientQuery, ClientRequest
from tfraft.errors import SettingError, Unavailable

Metadata = Iterable[tuple[str, str | bytes]]


def server_of(cluster_id: str = "ours", server_id: str = "n2") -> GrpcServer:
    return GrpcServer(cluster_id=cluster_id, server_id=server_id)


# --- The claim of a call --------------------------------------------------------------------------


@pytest.mark.parametrize("claim", [Claim("c", "n1", "n2"), Claim("", "ñ1 ☃", ""), Claim("c", "n1", "n2", "99")])
def test_claim_round_trips_through_metadata(claim: Claim) -> None:
    assert Claim.in_metadata([("user-agent", "any"), *claim.as_metadata()]) == claim


def test_client_sends_no_claim() -> None:
    assert Claim.in_metadata([("user-agent", "any")]) is None


@pytest.mark.parametrize(
    ("claim", "objection"),
    [
        (Claim("ours", "n1", "n2"), ""),
        (Claim("", "n1", "n2"), ""),
        (Claim("ours", "n1", ""), ""),
        (Claim("theirs", "n1", "n2"), "this is a server of cluster ours, not of theirs"),
        (Claim("ours", "n1", "n3"), "n2 listens here, not n3"),
        (Claim("ours", "n1", "n2", "2"), "this server uses protocol version 1, not 2"),
        (Claim("ours", "n1", "n2", ""), "this server uses protocol version 1, not an unknown one"),
    ],
)
def test_mismatched_claim_is_refused_with_a_reason(claim: Claim, objection: str) -> None:
    assert VERSION == 1
    assert claim.objection("ours", "n2") == objection


def test_server_without_a_cluster_id_accepts_any_claim() -> None:
    assert Claim("theirs", "n1", "n3").objection("", "") == ""


# --- over real connections ------------------------------------------------------------------------


async def test_nodes_of_one_cluster_accept_each_other() -> None:
    handler = Recorder(answer=lambda _: OK)
    async with serving(handler, server_of()) as server:
        peer = connector("ours", "n1")("n2", server.address)
        peer.send(vote())
        await handler.until(lambda: handler.messages)
        assert await peer.request(ClientRequest(b"x"), 20) == OK
        assert peer.refusal == ""
        await peer.close()


@pytest.mark.parametrize(
    ("cluster_id", "called", "refusal"),
    [
        ("theirs", "n2", "this is a server of cluster ours, not of theirs"),
        ("ours", "n3", "n2 listens here, not n3"),
    ],
)
def test_message_from_another_cluster_or_for_another_server_is_refused(
    cluster_id: str, called: str, refusal: str, caplog: pytest.LogCaptureFixture
) -> None:
    """For example from a backup that was restored under the old addresses, or at an address that another machine
    took over."""

    async def story() -> None:
        handler = Recorder(answer=lambda _: OK)
        async with serving(handler, server_of()) as server:
            ways = connector(cluster_id, "n1")
            peer = ways(called, server.address)
            peer.send(vote())
            await eventually(lambda: peer.refusal)
            assert ways.refusals() == {called: refusal}
            assert await peer.request(ClientRequest(b"x"), 20) == Answer(AnswerStatus.REFUSED, reason=refusal)
            assert (handler.messages, handler.requests) == ([], [])
            assert f"{called} at {server.address} rejects messages from this server: {refusal}" in caplog.messages
            await peer.close()
            assert ways.refusals() == {}

    with caplog.at_level(logging.WARNING):
        run(story())


async def test_two_clusters_refuse_each_other_in_both_directions() -> None:
    handlers = Recorder(), Recorder()
    servers = server_of("one", "n1"), server_of("two", "n2")
    async with serving(handlers[0], servers[0]), serving(handlers[1], servers[1]):
        there = connector("one", "n1")("n2", servers[1].address)
        back = connector("two", "n2")("n1", servers[0].address)
        there.send(vote())
        back.send(vote())
        await eventually(lambda: there.refusal and back.refusal)
        assert there.refusal == "this is a server of cluster two, not of one"
        assert back.refusal == "this is a server of cluster one, not of two"
        assert handlers[0].messages == handlers[1].messages == []
        await there.close()
        await back.close()


@pytest.mark.parametrize("metadata", [Claim("ours", "n1", "n2", "2").as_metadata()])
async def test_node_with_another_protocol_version_is_refused_in_every_call(metadata: Metadata) -> None:
    handler = Recorder(answer=lambda _: OK)
    async with serving(handler, server_of()) as server, raw_client(server.address) as stub:
        told = tuple(metadata)
        stream = stub.exchange(metadata=told)
        assert await stream.code() is StatusCode.FAILED_PRECONDITION
        assert await stream.details() == "this server uses protocol version 1, not 2"
        for call in (
            stub.requestVote(pb.RequestVote(), metadata=told),
            stub.preVote(pb.PreVote(), metadata=told),
            stub.appendEntries(pb.AppendEntries(), metadata=told),
            stub.installSnapshot(pb.InstallSnapshot(), metadata=told),
            stub.timeoutNow(pb.TimeoutNow(), metadata=told),
            stub.addServer(pb.AddServer(), metadata=told),
            stub.removeServer(pb.RemoveServer(), metadata=told),
            stub.updateServer(pb.UpdateServer(), metadata=told),
            stub.changeServers(pb.ChangeServers(), metadata=told),
            stub.transferLeadership(pb.TransferLeadership(), metadata=told),
            stub.registerClient(pb.RegisterClient(), metadata=told),
            stub.clientRequest(pb.ClientRequest(), metadata=told),
            stub.clientQuery(pb.ClientQuery(), metadata=told),
        ):
            assert await status_of(call) is StatusCode.FAILED_PRECONDITION
        assert (handler.messages, handler.requests) == ([], [])


async def test_each_server_accepts_clients() -> None:
    """A client uses the address of the leader, and does not know ids for certain."""
    handler = Recorder(answer=lambda _: OK)
    async with serving(handler, server_of()) as server:
        client = connect("any name", server.address)
        assert await client.request(ClientQuery(b"x"), 20) == OK
        await client.close()


async def test_server_that_learns_its_cluster_id_closes_connections_of_other_clusters() -> None:
    handler = Recorder()
    async with serving(handler, server_of(cluster_id="")) as server:
        assert server.cluster_id == ""
        peer = connector("theirs", "n1")("n2", server.address)
        peer.send(vote(1))
        await handler.until(lambda: handler.messages)
        server.cluster_id = "ours"
        peer.send(vote(2))
        await eventually(lambda: peer.refusal)
        assert handler.messages == [vote(1)]
        await peer.close()


async def test_node_that_learns_its_cluster_id_sends_it_from_then_on() -> None:
    async with serving(Recorder(answer=lambda _: OK), server_of()) as server:
        ways = connector("", "n1")
        peer = ways("n2", server.address)
        assert await peer.request(ClientQuery(b"x"), 20) == OK
        ways.cluster_id = "theirs"
        assert (await peer.request(ClientQuery(b"x"), 20)).status is AnswerStatus.REFUSED
        await peer.close()


def test_refused_node_retries_after_a_long_pause_and_drops_messages_meanwhile(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    """An operator has to correct the address first; ten attempts a second would only fill two logs."""
    pauses: list[float] = []
    now_heard: list[int] = []

    async def story() -> None:
        refused = asyncio.Event()
        sleep = asyncio.sleep

        async def noted(delay_s: float) -> None:
            if delay_s != peer_module._REFUSED_PAUSE_S:
                await sleep(delay_s)
                return
            pauses.append(delay_s)
            refused.set()
            await again.wait()
            again.clear()

        async def exchange(requests: AsyncIterator[pb.Batch], context: Context) -> AsyncIterator[pb.Batch]:
            if len(pauses) < 2:
                await context.abort(StatusCode.FAILED_PRECONDITION, "not you")
            yield pb.Batch()
            now_heard.append(len((await anext(requests)).messages))

        again = asyncio.Event()
        monkeypatch.setattr(asyncio, "sleep", noted)
        async with foreign_server(exchange=streaming(exchange)) as address:
            peer = connector("ours", "n1")("n2", address)
            peer.send(vote())
            await refused.wait()
            for _ in range(100):
                peer.send(vote())
            refused.clear()
            again.set()
            await refused.wait()
            assert (peer.refusal, len(pauses), now_heard) == ("not you", 2, [])
            again.set()
            await eventually(lambda: now_heard, meanwhile=lambda: peer.send(vote()))
            assert peer.refusal == ""
            assert sum(now_heard) < 100, "what was sent in the pause was dropped"
            await peer.close()

    with caplog.at_level(logging.WARNING):
        run(story())
    assert len([text for text in caplog.messages if "not you" in text]) == 1, "told once, not at every try"


async def test_foreign_service_at_the_port_counts_as_a_refusal() -> None:
    async with foreign_server() as address:
        peer = connector("ours", "n1")("n2", address)
        peer.send(vote())
        await eventually(lambda: peer.refusal)
        await peer.close()


@pytest.mark.parametrize(("cluster_id", "server_id"), [("c" * 1_025, "n1"), ("c", "n" * 1_025), ("c", "n\udcff")])
def test_ids_that_cannot_be_sent_are_refused_immediately(cluster_id: str, server_id: str) -> None:
    with pytest.raises(SettingError, match="id"):
        connector(cluster_id, server_id)
    with pytest.raises(SettingError, match="id"):
        GrpcServer(cluster_id=cluster_id, server_id=server_id)


async def test_longest_ids_can_be_sent() -> None:
    cluster_id, own_id, server_id = "c" * 1_024, "n" * 1_024, "ñ" * 512
    async with serving(Recorder(answer=lambda _: OK), server_of(cluster_id, server_id)) as server:
        peer = connector(cluster_id, own_id)(server_id, server.address)
        assert await peer.request(ClientQuery(b"x"), 20) == OK
        await peer.close()


# --- Identification -------------------------------------------------------------------------------


async def test_node_identifies_itself_its_leader_and_the_members() -> None:
    """A new server knows only one address, and needs the cluster id and the leader."""
    async with serving(Recorder(), server_of()) as server:
        assert await identify(server.address, 20) == Identification("ours", "n2")
        configuration = Configuration.of({"n1": "host:1", "n2": "host:2"}, {"n3": "host:3"})
        server.show(lambda: LeaderInfo("n1", configuration))
        members = ("n1", "host:1"), ("n2", "host:2"), ("n3", "host:3")
        assert await identify(server.address, 20) == Identification("ours", "n2", "n1", "host:1", members)


async def test_identify_fails_if_no_node_runs_at_the_address() -> None:
    async with serving(Recorder()) as server:
        address = server.address
    with pytest.raises(Unavailable, match=f"no node answers at {address}"):
        await identify(address, 20)


async def test_identify_fails_for_a_foreign_server_and_for_an_unresponsive_one() -> None:
    async def hang(request: bytes, context: Context) -> bytes:
        await asyncio.Event().wait()
        return b""

    async with foreign_server() as stranger, foreign_server(identify=unary(hang)) as mute:
        with pytest.raises(Unavailable, match="is not a tf-raft node"):
            await identify(stranger, 20)
        with pytest.raises(Unavailable, match="does not answer"):
            await identify(mute, 0.2)


async def test_identify_reports_a_node_with_another_protocol_version() -> None:
    async def newer(request: bytes, context: Context) -> bytes:
        return pb.Identification(version=2, cluster_id="ours").SerializeToString()

    async with foreign_server(identify=unary(newer)) as address:
        with pytest.raises(Unavailable, match="uses protocol version 2, but this client uses 1"):
            await identify(address, 20)


# --- Cluster versions ---


@pytest.mark.parametrize(
    ("ours", "theirs", "objection"),
    [
        (Versions(4, 4), Versions(3, 3), "the cluster has version 4, which n1 does not support: upgrade it"),
        (Versions(3, 3), Versions(4, 4), "the cluster has version 4, which n2 does not support: upgrade it"),
        (Versions(3, 4), Versions(3, 3), ""),
        (Versions(3, 3), Versions(), ""),
    ],
)
def test_nodes_refuse_each_other_if_one_cannot_read_the_log_of_the_other(ours, theirs, objection):
    identity = Identity("ours", "n2")
    identity.versions = ours
    assert identity.objection(Claim("ours", "n1", "n2", versions=theirs)) == objection


@pytest.mark.parametrize(("logged", "is_refused"), [(0, False), (3, True)])
def test_hello_of_a_release_without_cluster_versions_is_refused_once_there_is_one(logged, is_refused):
    identity = Identity("ours", "n2")
    identity.versions = Versions(logged, 3)
    claim = read_hello(b'{"cluster_id":"ours","caller":"n1","called":"n2","version":"1"}')
    assert bool(identity.objection(claim)) == is_refused


@pytest.mark.parametrize(
    ("versions", "protocol"),
    [(Versions(0, 0), "1.1"), (Versions(0, 7), "1"), (Versions(7, 7), "1.1")],
    ids=["own state machine", "no version in the log", "a version in the log"],
)
def test_node_that_may_write_states_a_protocol_that_the_first_release_refuses(versions, protocol):
    connect = Connector(lambda server_id, address, claim: claim, "ours", "n1")
    connect.versions = versions
    assert connect("n2", "n2:1")().version == protocol


def test_client_states_the_protocol_that_all_releases_accept():
    connect = Connector(lambda server_id, address, claim: claim, "ours", "")
    assert connect("n2", "n2:1")().version == "1"
