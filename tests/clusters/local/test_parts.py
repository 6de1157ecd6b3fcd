"""The parts of a local cluster, one at a time: faults, leadership, ports, peers, and the public names."""

import ast
import errno
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

import tfraft
from tests.support.systems import not_under_wine
from tfraft.adapters.network.link_faults import LinkFaults, link_faults
from tfraft.adapters.network.memory import MemoryNetwork, MemoryServer
from tfraft.adapters.state.store_codec import STORE_CODEC
from tfraft.clusters.faults import FAULTS, LastingFault
from tfraft.clusters.leadership import Leadership
from tfraft.clusters.local import ports as local_ports
from tfraft.clusters.local.faults import NetworkFaults
from tfraft.clusters.local.memory import MemoryCluster
from tfraft.clusters.local.node_process import NodeSpec, StartupResult
from tfraft.clusters.local.open import open_cluster
from tfraft.clusters.local.ports import HOST, LAST_PORT, Ports
from tfraft.clusters.local.processes import GrpcCluster, ProcessCluster, TcpCluster
from tfraft.errors import CorruptState, SettingError
from tfraft.node.reporting.status import Event, EventKind
from tfraft.node.settings import NodeSettings
from tfraft.server.config.transports import peer_factory
from tfraft.server.node_storage import StateKind, state_file
from tfraft.store import codec
from tfraft.store.envelope import CommandEnvelope
from tfraft.support.batch_format import join_commands
from tfraft.support.system.sockets import user_of
from tfraft.trace.step import InjectedFault, Network

ALL = ("a", "b", "c", "d")

# --- Faults ---


def blocked(faults, source):
    return [target for target in ALL if link_faults(faults.view(), source, target).blocked]


def effects(faults, *links):
    """The faults of links such as "ab", from a to b."""
    return [link_faults(faults.view(), *link) for link in links]


def test_partition_cuts_links_between_groups_and_unnamed_nodes_form_another_group() -> None:
    faults = NetworkFaults()
    faults.partition([["a"], ["b"]])
    assert [blocked(faults, source) for source in "abc"] == [["b", "c", "d"], ["a", "c", "d"], ["a", "b"]]
    assert faults.description() == "a | b"


def test_later_partition_replaces_an_earlier_one() -> None:
    faults = NetworkFaults()
    faults.partition([["a"], ["b"]])
    faults.partition([["c", "d"]])
    assert blocked(faults, "a") == ["c", "d"]


def test_slow_node_delays_messages_in_both_directions() -> None:
    faults = NetworkFaults()
    faults.inject("slow", "a", amount=0.25)
    faults.inject("slow", "b", amount=0.125)
    assert [link.delay_s for link in effects(faults, "ab", "ba", "ac", "ca", "cd")] == [0.375, 0.375, 0.25, 0.25, 0]


def test_slow_link_delays_messages_between_its_ends() -> None:
    faults = NetworkFaults()
    faults.inject("slow", "a", amount=0.25)
    faults.inject("slow-link", "b", "a", amount=0.5)
    assert [link.delay_s for link in effects(faults, "ab", "ba", "ac", "bc")] == [0.75, 0.75, 0.25, 0]


def test_slow_link_ends_whichever_node_is_named_first() -> None:
    faults = NetworkFaults()
    faults.inject("slow-link", "b", "a", amount=0.5)
    faults.inject("slow-link", "a", "b", amount=0)
    assert faults.view() == Network()


def test_loss_rates_of_both_ends_of_a_link_are_combined() -> None:
    faults = NetworkFaults()
    faults.inject("lose", "a", amount=0.5)
    faults.inject("lose", "b", amount=0.25)
    assert [link.loss for link in effects(faults, "ab", "ac", "cb", "cd")] == [0.625, 0.5, 0.25, 0]


def test_slow_disk_affects_only_the_disk_of_its_own_node() -> None:
    faults = NetworkFaults()
    faults.inject("slow-disk", "a", amount=0.25)
    assert [faults.view().amount("slow-disk", node) for node in "ab"] == [0.25, 0]
    assert effects(faults, "ab", "ba") == [LinkFaults()] * 2


def all_faults_at(node):
    faults = NetworkFaults()
    faults.partition([[node]])
    faults.cut("d", node)
    for fault in FAULTS.values():
        if isinstance(fault, LastingFault):
            faults.inject(fault.name, *(node, "d")[: fault.node_count], amount=1)
    return faults


def test_faults_can_be_restored_from_their_view() -> None:
    view = all_faults_at("a").view()
    assert NetworkFaults(view).view() == view


def test_forget_removes_the_faults_of_one_node() -> None:
    faults = all_faults_at("a")
    faults.inject("lose", "b", amount=0.5)
    faults.forget("a")
    assert faults.view() == Network(losses={"b": 0.5}, injected=[InjectedFault("lose", ("b",), 0.5)])


def test_heal_removes_all_faults() -> None:
    faults = all_faults_at("a")
    faults.heal()
    assert (faults.view(), faults.description()) == (Network(), "")


# --- Leadership ---


def event(server_id: str, kind: EventKind, term: int) -> Event:
    return Event(0.0, server_id, kind, term, "")


def test_leader_is_that_of_the_latest_term_in_any_order_of_events() -> None:
    leadership = Leadership()
    assert leadership.leader is None
    leadership.observe(event("b", EventKind.LEADER, 2))
    leadership.observe(event("a", EventKind.LEADER, 1))
    leadership.observe(event("a", EventKind.FOLLOWER, 2))
    assert leadership.leader == ("b", 2)


@pytest.mark.parametrize("kind", [EventKind.FOLLOWER, EventKind.STOPPED, EventKind.STORAGE_FAILED])
def test_leader_that_steps_down_or_stops_is_no_longer_leader(kind: EventKind) -> None:
    leadership = Leadership()
    leadership.observe(event("a", EventKind.LEADER, 1))
    leadership.observe(event("a", kind, 1))
    assert leadership.leader is None


def test_event_of_an_earlier_term_does_not_end_a_leadership() -> None:
    leadership = Leadership()
    leadership.observe(event("a", EventKind.LEADER, 3))
    leadership.observe(event("a", EventKind.FOLLOWER, 2))
    assert leadership.leader == ("a", 3)


# --- Ports ---


def free_port() -> int:
    """A port that was free a moment ago."""
    with socket.socket() as probe:
        probe.bind((HOST, 0))
        return int(probe.getsockname()[1])


@pytest.fixture
def ports() -> Iterator[Ports]:
    """A port allocator whose ports are released after the test."""
    ports = Ports()
    yield ports
    ports.release_all()


def test_free_port_is_reserved_as_requested(ports: Ports) -> None:
    port = free_port()
    assert ports.assign({"a": port}) == ({"a": port}, [])
    assert ports.assign({"b": port})[0]["b"] > port


def test_node_can_listen_on_its_reserved_port(ports: Ports) -> None:
    held = ports.assign({"a": free_port()})[0]["a"]
    with socket.socket() as node:
        node.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        node.bind((HOST, held))
        node.listen()


@not_under_wine("it does not say which process has a port")
def test_port_in_use_is_replaced_by_the_next_free_one_and_its_user_is_named(ports: Ports) -> None:
    with socket.socket() as stranger:
        stranger.bind((HOST, 0))
        stranger.listen()
        taken = int(stranger.getsockname()[1])
        assigned, remarks = ports.assign({"a": taken, "b": taken + 1})
        assert assigned["a"] > taken + 1
        assert remarks[0].startswith(f"port {taken} is in use by pid ")
        assert remarks[0].endswith(f"→ using {assigned['a']} for a")
        assert user_of(taken).startswith("pid ")
    assert user_of(taken) == ""


def test_released_port_is_free_again(ports: Ports) -> None:
    port = ports.assign({"a": free_port()})[0]["a"]
    ports.release("a")
    assert ports.assign({"b": port})[0] == {"b": port}


def test_lack_of_free_ports_is_an_error(ports: Ports) -> None:
    ports.assign({"a": LAST_PORT})
    with pytest.raises(SettingError, match="no port is free"):
        ports.assign({"b": LAST_PORT})


# --- Peers ---


@pytest.mark.parametrize("protocol", ["memory", "MEMORY"])
def test_peer_factory_creates_peers_in_a_memory_network(protocol: str) -> None:
    network = MemoryNetwork()
    network.add("a", MemoryServer())
    assert peer_factory(protocol, network)("a", "") is not None


@pytest.mark.parametrize("protocol", ["rpc", "TCP"])
async def test_peer_factory_creates_peers_for_other_processes(protocol: str) -> None:
    await peer_factory(protocol)("a", "127.0.0.1:1").close()


@pytest.mark.parametrize(
    ("protocol", "network", "fault"),
    [
        ("quantum", None, '"quantum" is not a network. Choose memory, TCP or RPC'),
        ("memory", None, "need a network"),
        ("RPC", MemoryNetwork(), "the peers of RPC use addresses"),
        ("tcp", MemoryNetwork(), "accept no network"),
    ],
)
def test_invalid_settings_of_a_peer_factory_are_refused(
    protocol: str, network: MemoryNetwork | None, fault: str
) -> None:
    with pytest.raises(SettingError, match=fault):
        peer_factory(protocol, network)


# --- The kind of a cluster, chosen at run time ---


def test_cluster_kind_comes_from_the_settings_or_the_data_or_is_memory(tmp_path: Path) -> None:
    assert isinstance(open_cluster(), MemoryCluster)
    assert isinstance(open_cluster("TCP", 5), TcpCluster)
    assert isinstance(open_cluster("Rpc", 5), GrpcCluster)
    assert isinstance(open_cluster(data=tmp_path / "new"), MemoryCluster)
    (tmp_path / "cluster.toml").write_text('format = 1\ncluster_id = "c"\nkind = "rpc"\nstate = "json"\n')
    assert isinstance(open_cluster(data=tmp_path), GrpcCluster)
    assert isinstance(open_cluster(data=tmp_path, fresh=True), MemoryCluster)


def test_unknown_cluster_kind_and_damaged_cluster_file_are_refused(tmp_path: Path) -> None:
    with pytest.raises(SettingError, match='"quantum" is not a network'):
        open_cluster("quantum")
    (tmp_path / "cluster.toml").write_text("nonsense")
    with pytest.raises(CorruptState, match=r"cluster\.toml is damaged"):
        open_cluster(data=tmp_path)


# --- Messages between a cluster and the process of a node ---


def test_node_spec_and_first_word_round_trip() -> None:
    spec = NodeSpec(
        server_id="n1",
        address="127.0.0.1:50051",
        parent=1,
        directory="/data “here”",
        cluster_id="c",
        state=StateKind.JSON,
        config=tfraft.RaftConfig(election_timeout_s=0.7),
        settings=NodeSettings(snapshot_log_entries=7),
        founders={"n1": "127.0.0.1:50051"},
        book={},
        faults=Network(cuts=[("n1", "n2")], injected=[InjectedFault("slow", ("n3",), 0.1)]),
    )
    assert NodeSpec.decode(spec.encode()) == spec
    word = StartupResult("CorruptState", "line 1\nline 2")
    assert StartupResult.decode(word.encode()) == word
    assert word.encode().count(b"\n") == 1


def test_store_commands_are_readable_as_json() -> None:
    command = codec.encode([b"SET", "ключ".encode(), b""])
    plain, in_session = CommandEnvelope(1700, command), CommandEnvelope(1700, command, 7, 2, 1)
    shown = {"time_ms": 1700, "command": ["SET", "ключ", ""]}
    numbers = {"client_id": 7, "sequence_num": 2, "lowest_unanswered": 1}
    assert STORE_CODEC.to_json(plain.encode()) == shown
    assert STORE_CODEC.to_json(in_session.encode()) == {**shown, **numbers}
    several = CommandEnvelope(1700, join_commands([command, command]))
    assert STORE_CODEC.to_json(several.encode()) == {"time_ms": 1700, "commands": [shown["command"]] * 2}
    for entry in (plain.encode(), in_session.encode(), several.encode()):
        assert STORE_CODEC.from_json(STORE_CODEC.to_json(entry)) == entry


@pytest.mark.parametrize(("kind", "where"), [("json", "n1.json"), ("wal", "n1/metadata.json"), ("memory", "n1.json")])
def test_each_state_adapter_has_one_file_that_proves_that_a_server_has_run(
    tmp_path: Path, kind: str, where: str
) -> None:
    assert state_file(StateKind(kind), tmp_path, "n1") == tmp_path / where
    with pytest.raises(SettingError):
        state_file(StateKind(kind), tmp_path, "../n1")


def test_lease_reads_are_allowed_only_if_requested() -> None:
    """§6.4.1: their safety depends on clocks, so they have to be requested explicitly."""
    for kind in ("memory", "tcp", "rpc"):
        for wanted in (False, True):
            cluster = open_cluster(kind, lease_reads=wanted)
            assert isinstance(cluster, MemoryCluster | ProcessCluster)
            assert cluster._options.config.lease_reads is wanted
    chosen = open_cluster("memory", config=tfraft.RaftConfig(lease_reads=True))
    assert isinstance(chosen, MemoryCluster)
    assert chosen._options.config.lease_reads


# --- Public names ---


def test_each_public_name_can_be_imported() -> None:
    for name in tfraft.__all__:
        assert getattr(tfraft, name) is not None
    assert set(tfraft.__all__) <= set(dir(tfraft))
    with pytest.raises(AttributeError, match="no attribute 'Nonsense'"):
        _ = tfraft.Nonsense  # type: ignore[attr-defined]


def test_names_imported_for_type_checkers_are_the_public_names() -> None:
    tree = ast.parse(Path(tfraft.__file__).read_text())
    imported = {
        name.asname
        for node in ast.walk(tree)
        if isinstance(node, ast.ImportFrom) and (node.module or "").startswith("tfraft")
        for name in node.names
        if name.asname  # Without `as`, a name is not exported.
    }
    assert imported == set(tfraft.__all__)


def test_import_of_the_package_and_a_memory_cluster_does_not_load_grpc() -> None:
    program = "import tfraft, sys; tfraft.MemoryCluster, tfraft.open_cluster; print('grpc' in sys.modules)"
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert done.stdout == "False\n"


def test_port_that_windows_has_reserved_is_skipped(ports, monkeypatch):
    hold_port = local_ports.hold_port

    def refuse_first(host, port):
        if port == local_ports.FIRST_PORT:
            error = PermissionError(errno.EACCES, "forbidden")
            error.winerror = 10013
            raise error
        return hold_port(host, port)

    monkeypatch.setattr(local_ports, "hold_port", refuse_first)
    assigned, _ = ports.assign({"a": local_ports.FIRST_PORT})
    assert assigned["a"] > local_ports.FIRST_PORT


def test_port_of_a_node_that_is_down_cannot_be_taken(ports):
    assigned, _ = ports.assign({"a": local_ports.FIRST_PORT})
    ports.set_idle("a", True)
    with socket.socket() as stranger, pytest.raises(OSError):  # noqa: PT011 -- each system has its own text
        stranger.bind((HOST, assigned["a"]))
