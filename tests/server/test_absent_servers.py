"""`status` and `doctor` give the reason if a running server has no status for them."""

import asyncio
import threading
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from tests.support.cluster_lab import caught_up, make, run
from tests.support.people import cheap, users
from tfraft.adapters.network.access.credentials import Credentials
from tfraft.adapters.network.access.guard import Guard
from tfraft.adapters.network.grpc.admin import AdminServer
from tfraft.adapters.network.links import Links
from tfraft.adapters.network.tcp.server import connector
from tfraft.adapters.network.tcp.starting import StartingServer
from tfraft.adapters.security.authority import Authority
from tfraft.adapters.security.login import Login
from tfraft.adapters.security.tls import Tls
from tfraft.adapters.state.wal.manager import WalStateManager
from tfraft.clusters.cluster import NodeState
from tfraft.clusters.local.ports import HOST
from tfraft.clusters.remote.cluster import RemoteCluster
from tfraft.core.configuration import Configuration
from tfraft.server.access import NO_GUARDS
from tfraft.server.node_host import HostSettings, start_hosted_node
from tfraft.support.system.sockets import hold_port
from tfraft.tools.doctor.facts_from_addresses import FactCollector
from tfraft.tools.doctor.facts_from_cluster import facts_of
from tfraft.tools.doctor.quorum import no_spare
from tfraft.tools.doctor.rules import examine

pytestmark = pytest.mark.ci

OURS, OTHER = Authority.new(9), Authority.new(9)
LONG_AGO = datetime.now(UTC) - timedelta(days=5)


@pytest.fixture
def members():
    ports = {name: hold_port(HOST) for name in ("n1", "n2")}
    yield {name: f"{HOST}:{port}" for name, (_, port) in ports.items()}
    for held, _ in ports.values():
        held.close()


def tls_of(directory, pair, trusted=OURS):
    directory.mkdir()
    files = {"ca.crt": trusted.pair.certificate, "own.crt": pair.certificate, "own.key": pair.key}
    for name, data in files.items():
        (directory / name).touch(0o600)
        (directory / name).write_bytes(data)
    return Tls(*(directory / name for name in files))


def start(name, members, state, guard=NO_GUARDS.servers):
    host = HostSettings(name, "c", members[name], guards=replace(NO_GUARDS, servers=guard), owns_process=False)
    return start_hosted_node(host, state, None, Configuration.of(members), lambda event: None)


async def seen(members, credentials):
    """The member n2 as `status` and the dashboard get it, and its diagnosis, which both kinds of facts agree on."""
    async with RemoteCluster([members["n1"]], credentials) as cluster:
        member = cluster.members[1]
        of_dashboard = [one for one in examine(await facts_of(cluster)) if one.what.startswith("n2 ")]
    async with FactCollector([members["n1"]], credentials) as collector:
        of_doctor = [one for one in examine(await collector.collect()) if one.what.startswith("n2 ")]
    assert of_dashboard == of_doctor
    return member, of_doctor[0]


@pytest.mark.parametrize(
    ("pair", "trusted", "reason", "remedy"),
    [
        (OURS.server("n2", ["10.0.0.2"], 9), OURS, f"is not valid for {HOST}", f"tf-raft cert ID --host {HOST}"),
        (OURS.server("n2", [HOST], 1, LONG_AGO), OURS, "certificate has expired", "for example with tf-raft cert"),
        (OTHER.server("n2", [HOST], 9), OURS, "its certificate is not trusted", "a certificate of your authority"),
        (OURS.client("n2", 9), OURS, "its certificate is not trusted", "made for a client"),
        (OURS.server("n2", [HOST], 9), OTHER, "it refuses our certificate", "contains our authority"),
        (None, None, "it does not use TLS", "with --tls-ca, --tls-cert and --tls-key"),
    ],
    ids=["host", "expired", "authority", "purpose", "ours", "no TLS"],
)
def test_a_problem_with_tls_is_named_with_its_remedy(tmp_path, members, pair, trusted, reason, remedy):
    right = Guard(tls_of(tmp_path / "1", OURS.server("n1", [HOST], 9)))
    wrong = Guard(pair and tls_of(tmp_path / "2", pair, trusted))
    credentials = Credentials(tls_of(tmp_path / "client", OURS.client("ada", 9)))
    member, diagnosis = refusal(tmp_path, members, right, wrong, credentials)
    assert (member.state, diagnosis.name) == (NodeState.REFUSED, "refused")
    assert reason in member.detail
    assert remedy in member.detail
    assert reason in member.error.detail
    assert remedy in member.error.remedy
    assert diagnosis.why == f"{member.error.reason}."
    assert reason in diagnosis.why
    assert remedy in diagnosis.remedy


def test_a_server_that_requires_tls_is_named(tmp_path, members):
    guard = Guard(tls_of(tmp_path / "2", OURS.server("n2", [HOST], 9)))
    member, _ = refusal(tmp_path, members, Guard(), guard, Credentials())
    assert member.detail == "it requires TLS   (--tls-ca FILE)"


def test_a_server_that_refuses_the_login_is_named(tmp_path, members, monkeypatch):
    cheap(monkeypatch)
    credentials = Credentials(login=Login("bob", b"secret"))
    member, _ = refusal(tmp_path, members, Guard(), Guard(users=users(tmp_path)), credentials)
    assert member.detail.startswith("it requires authentication: wrong user or password   (check the password")


def refusal(tmp_path, members, first, second, credentials):
    found = []

    async def story():
        async with (
            await start("n1", members, WalStateManager("n1", tmp_path / "n1"), first),
            await start("n2", members, WalStateManager("n2", tmp_path / "n2"), second),
        ):
            found.extend(await seen(members, credentials))

    run(story())
    return found


async def test_a_proxy_without_a_server_is_not_taken_for_a_refusal(tmp_path, members):
    port = int(members["n2"].rpartition(":")[2])
    proxy = await asyncio.start_server(lambda reader, writer: writer.close(), HOST, port)
    node = await start("n1", members, WalStateManager("n1", tmp_path / "n1"))
    async with proxy, node, RemoteCluster([members["n1"]]) as cluster:
        assert cluster.members[1].detail == f"no answer at {members['n2']}"


class SlowLog(WalStateManager):
    """A log that is loaded only when the test allows it."""

    def __init__(self, name, directory):
        super().__init__(name, directory)
        self.may_load = threading.Event()

    def load(self):
        self.may_load.wait(60)
        return super().load()


async def until_state(cluster, state):
    while cluster.members[1].state is not state:
        await cluster._refresh()


async def test_a_server_is_starting_until_it_has_loaded_its_data(tmp_path, members):
    log = SlowLog("n2", tmp_path / "n2")
    starting = asyncio.create_task(start("n2", members, log))
    node = await start("n1", members, WalStateManager("n1", tmp_path / "n1"))
    async with node, RemoteCluster([members["n1"]]) as cluster:
        try:
            await until_state(cluster, NodeState.STARTING)
            _, diagnosis = await seen(members, Credentials())
            assert (diagnosis.name, (await facts_of(cluster)).available_voters) == ("starting", ("n1",))
        finally:
            log.may_load.set()
            second = await starting
        async with second:
            await until_state(cluster, NodeState.RUNNING)


async def test_peers_take_a_starting_server_for_gone():
    server = StartingServer(HOST, 0, cluster_id="c", server_id="n2", admin=AdminServer(Links()))
    await server._listen()
    peer, gone = connector("c", "n1")("n2", server.address), asyncio.Event()
    try:
        peer.notify_when_gone(gone.set)
        peer.keep_connected()
        await gone.wait()
    finally:
        await peer.close()
        await server.stop()


async def test_doctor_counts_a_voter_that_refuses_only_us():
    async with make("memory", 3) as cluster:
        await cluster.set("a", "1")
        await caught_up(cluster)
        facts = await facts_of(cluster)
    follower = next(name for name in facts.cluster.statuses if name != facts.cluster.leader.server_id)
    del facts.cluster.statuses[follower]
    assert list(no_spare(replace(facts, refused={follower: ""}))) == []
