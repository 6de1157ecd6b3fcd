"""n2 has moved from 127.0.0.2 to 127.0.0.1. Until its name follows, another server answers at the old address."""

import socket
from contextlib import AsyncExitStack, asynccontextmanager, closing
from uuid import uuid4

import pytest

from tests.support.cluster_lab import until
from tests.support.hosted import CLUSTER
from tests.support.people import cheap, users
from tests.support.recorder import DEADLINE_S, eventually
from tests.support.systems import TAKES_SECONDS, needs_linux
from tfraft.adapters.network.access.guard import Guard
from tfraft.adapters.network.grpc import channel, peer
from tfraft.adapters.state.memory import MemoryDisk, MemorySnapshotStore, MemoryStateManager
from tfraft.clusters.remote import cluster as remote_cluster
from tfraft.clusters.remote.cluster import RemoteCluster
from tfraft.core.config import RaftConfig
from tfraft.core.configuration import Configuration
from tfraft.core.requests import AnswerStatus, ClientQuery, Consistency
from tfraft.server.access import NO_GUARDS, Guards
from tfraft.server.config.transports import Transport
from tfraft.server.health import survey
from tfraft.server.node_host import HostSettings, start_hosted_node
from tfraft.store import codec
from tfraft.support.system.sockets import hold_port

pytestmark = [*TAKES_SECONDS, needs_linux("127.0.0.2")]

QUICK = RaftConfig(election_timeout_s=0.3, heartbeat_interval_s=0.03)
OTHER_CLUSTER = "d" * 32


@pytest.fixture(autouse=True)
def short_pauses(monkeypatch):
    monkeypatch.setattr(peer, "_REFUSED_PAUSE_S", 0.05)
    monkeypatch.setattr(channel, "LOOKUP_INTERVAL_S", 0.05)
    monkeypatch.setattr(remote_cluster, "REFRESH_INTERVAL_S", 0.05)
    monkeypatch.setattr(survey, "STATUS_TIMEOUT_S", DEADLINE_S)


class Move:
    """The nodes by id, the addresses in their configuration, and the name of n2."""

    def __init__(self, monkeypatch):
        self.host = f"{uuid4().hex}.example"
        self.ip_address = "127.0.0.2"
        self.nodes = {}
        self.addresses = {}
        look_up = socket.getaddrinfo

        def getaddrinfo(host, *args, **options):
            return look_up(self.ip_address if host == self.host else host, *args, **options)

        monkeypatch.setattr(socket, "getaddrinfo", getaddrinfo)

    def update_name(self):
        self.ip_address = "127.0.0.1"

    @asynccontextmanager
    async def running(self, transport, other_id="n2", other_cluster=OTHER_CLUSTER, other_guards=NO_GUARDS):
        """Run the other server, and n1 to n3. n2 has no data, so it learns of its cluster only from the leader."""
        async with AsyncExitStack() as stack:

            async def start(server_id, cluster_id, address, founders, guards=NO_GUARDS):
                disk = MemoryDisk()
                host = HostSettings(server_id, cluster_id, address, config=QUICK, transport=transport, guards=guards)
                state, snapshots = MemoryStateManager(disk), MemorySnapshotStore(disk)
                node = await start_hosted_node(host, state, snapshots, founders, lambda event: None)
                stack.push_async_callback(node.stop, hand_over=False)
                return node

            ports = {}
            for name in ("n1", "n2", "n3"):
                held, ports[name] = hold_port("127.0.0.1")
                stack.enter_context(closing(held))
                self.addresses[name] = f"{self.host if name == 'n2' else '127.0.0.1'}:{ports[name]}"
            await start(other_id, other_cluster, f"127.0.0.2:{ports['n2']}", None, other_guards)
            for name, port in ports.items():
                founders = None if name == "n2" else Configuration.of(self.addresses)
                self.nodes[name] = await start(name, CLUSTER, f"127.0.0.1:{port}", founders)
            yield


@pytest.fixture
def move(monkeypatch):
    return Move(monkeypatch)


async def test_leader_over_grpc_finds_the_moved_server(move, caplog):
    async with move.running(Transport.GRPC):
        # Otherwise a server that has not been refused yet might find n2 after an election.
        await eventually(lambda: "rejects messages" in caplog.text and move.nodes["n1"].status().leader_id)
        move.update_name()
        await eventually(lambda: move.nodes["n2"].raft.state.commit_index > 0)


async def test_request_over_grpc_finds_the_moved_server(move):
    query = ClientQuery(codec.encode([b"GET", b"a"]), Consistency.STALE, max_staleness_s=1e9)
    async with move.running(Transport.GRPC), AsyncExitStack() as stack:
        connection = peer.connector(CLUSTER, "n1")("n2", move.addresses["n2"])
        stack.push_async_callback(connection.close)

        async def is_answered():
            return (await connection.request(query, DEADLINE_S)).status is AnswerStatus.OK

        assert OTHER_CLUSTER in (await connection.request(query, DEADLINE_S)).reason
        move.update_name()
        await until(is_answered)


@pytest.mark.parametrize(
    ("transport", "other"),
    [
        (Transport.TCP, "another cluster"),
        (Transport.GRPC, "another cluster"),
        (Transport.TCP, "another cluster with users"),
        (Transport.TCP, "another member"),
    ],
)
async def test_view_of_the_dashboard_finds_the_moved_server(move, transport, other, tmp_path, monkeypatch):
    options = {}
    if other == "another cluster with users":
        cheap(monkeypatch)
        options = {"other_guards": Guards(Guard(users=users(tmp_path)))}
    elif other == "another member":
        options = {"other_id": "n4", "other_cluster": CLUSTER}
    async with move.running(transport, **options), RemoteCluster([move.addresses["n1"]], wait_s=DEADLINE_S) as cluster:
        assert await cluster.status("n2") is None
        move.update_name()

        async def answers():
            return await cluster.status("n2") is not None

        await until(answers)
