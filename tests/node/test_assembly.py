"""Nodes are assembled by hand, and a literal translation from the TypeScript tf-raft says what to write."""

import asyncio
import re
import runpy

import pytest

from tests.support.project import ROOT
from tests.support.recorder import run, run_virtually
from tfraft import (
    AddServer,
    AnswerStatus,
    AsyncClient,
    ClusterClient,
    Configuration,
    MemoryNetwork,
    MemoryServer,
    MemoryStateManager,
    PeerFactory,
    RaftNode,
    SettingError,
    TcpServer,
    TransferLeadership,
    peer_factory,
)

example = runpy.run_path(str(ROOT / "examples" / "node_assembly.py"))["main"]


async def create(network, name, leader=False, **options):
    server = MemoryServer()
    network.add(name, server)
    return await RaftNode.create(name, server, MemoryStateManager(), network.connect, leader, **options)


@pytest.mark.virtual_time
async def test_a_founder_accepts_a_server_straight_after_create():
    network = MemoryNetwork()
    async with await create(network, "b"), await create(network, "a", leader=True):
        assert (await network.connect("a").request(AddServer("b"), 10)).status is AnswerStatus.OK


@pytest.mark.virtual_time
async def test_a_founder_with_a_configuration_of_several_servers_is_refused():
    with pytest.raises(SettingError, match="leader=True starts a cluster of one server"):
        await create(MemoryNetwork(), "a", leader=True, configuration=Configuration.of({"a": "a", "b": "b"}))


@pytest.mark.virtual_time
async def test_a_client_finds_a_leader_that_was_added_without_an_address():
    network = MemoryNetwork()
    async with await create(network, "b") as second, await create(network, "a", leader=True):
        await network.peer("a").request(AddServer("b"), 10)
        await network.peer("a").request(TransferLeadership("b"), 10)
        async with AsyncClient(ClusterClient(network.connect, {"a": "a"})) as client:
            assert (await client.incr("visits"), second.status().role) == (1, "leader")


@pytest.mark.virtual_time
async def test_a_founder_that_is_cancelled_during_its_election_stops():
    events = []

    def observe(event):
        if not events:
            creating.cancel()
        events.append(event.kind.name)

    creating = asyncio.create_task(create(MemoryNetwork(), "a", leader=True, observe=observe))
    with pytest.raises(asyncio.CancelledError):
        await creating
    assert events[-1] == "STOPPED"


@pytest.mark.parametrize(
    ("asked", "configuration", "reason"),
    [
        ("a", None, "a has not founded a cluster (leader=True), and no leader has added it to one"),
        ("a", Configuration.of({"a": "a", "b": "b"}), "there is no leader now among the voters a b"),
        ("typo", None, "no node runs at 'typo' in this network"),
    ],
)
@pytest.mark.virtual_time
async def test_add_server_without_a_leader_gets_a_reason(asked, configuration, reason):
    network = MemoryNetwork()
    async with await create(network, "a", configuration=configuration):
        answer = await network.peer(asked).request(AddServer("c"), 10)
    assert (answer.status, answer.reason) == (AnswerStatus.NOT_LEADER, reason)


@pytest.mark.ci
def test_the_example_runs_again_on_its_directory(tmp_path, capsys):
    run(example(tmp_path))
    capsys.readouterr()
    run(example(tmp_path))
    assert capsys.readouterr().out == "b'hello world'\n"


@pytest.mark.ci
def test_the_example_founds_no_second_cluster_if_the_founder_has_lost_its_file(tmp_path, capsys):
    run(example(tmp_path))
    capsys.readouterr()
    (tmp_path / "NODE.json").unlink()
    run(example(tmp_path))
    assert capsys.readouterr().out == "b'hello world'\n"


def test_a_state_file_shows_commands_as_words_by_default(tmp_path):
    run(example(tmp_path))
    texts = [path.read_text("utf-8") for path in tmp_path.glob("*.json")]  # Only a majority must have the entry.
    assert any('["SET","greeting","hello world"]' in text for text in texts)


@pytest.mark.parametrize(
    ("call", "advice"),
    [
        (lambda: MemoryNetwork.getNetwork(), "write network = MemoryNetwork()"),
        (lambda: MemoryNetwork.get_network(), "write network = MemoryNetwork()"),
        (lambda: MemoryNetwork().addServer, "write network.add("),
        (lambda: MemoryNetwork().add_server, "write network.add("),
        (lambda: MemoryServer().AddServer, "peer.request(AddServer("),
        (lambda: TcpServer().remove_server, "peer.request(RemoveServer("),
        (lambda: MemoryNetwork().peer("a").add_server, "peer.request(AddServer("),
        (lambda: MemoryNetwork().peer("a").clientRequest, "AsyncClient(ClusterClient("),
        (lambda: AsyncClient(MemoryNetwork().peer("a")), "AsyncClient(ClusterClient("),
        (lambda: PeerFactory("MEMORY", "a"), 'peer_factory("MEMORY", network)'),
        (lambda: peer_factory("MEMORY", "a"), "then peers(server_id, address)"),
        (lambda: peer_factory("RPC", "a:50000"), "then peers(server_id, address)"),
        (lambda: AddServer({"newServer": "a"}), 'AddServer("n4")'),
        (lambda: run_virtually(MemoryNetwork().peer("a").request({"newServer": "b"}, 1)), 'AddServer("n4")'),
    ],
)
def test_a_literal_translation_says_what_to_write(call, advice):
    with pytest.raises((AttributeError, TypeError, SettingError), match=re.escape(advice)):
        call()


def test_import_in_the_spelling_of_the_original_names_ours():
    with pytest.raises(ImportError, match="write GrpcCluster"):
        from tfraft import gRPCCluster  # noqa: F401
