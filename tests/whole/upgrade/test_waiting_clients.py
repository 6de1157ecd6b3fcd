"""Clients that wait at real servers, while these are stopped and killed."""

import signal
from contextlib import ExitStack

import pytest

from tests.support.server_processes import CALM, Site, eventually
from tests.support.systems import skip_module_on_windows
from tests.whole.upgrade.test_rolling_upgrade import Cluster

skip_module_on_windows("earlier releases do not run there")

pytestmark = pytest.mark.process


class Workers(ExitStack):
    """Connections that wait at the servers of a cluster."""

    def __init__(self, cluster):
        super().__init__()
        self.cluster = cluster

    def waiting_at(self, server, command="BLPOP q 0"):
        client = self.enter_context(self.cluster.client(server))
        before = client.info("clients")["blocked_clients"]
        connection = client.connection_pool.make_connection()
        self.callback(connection.disconnect)
        connection.send_command(*command.split())
        eventually(lambda: client.info("clients")["blocked_clients"] > before, "the client to wait")
        return connection


@pytest.fixture
def site(tmp_path):
    with Site(tmp_path) as site:
        yield site


def test_pushing_client_never_overtakes_one_that_waits_at_a_follower(site):
    cluster = Cluster(site, None, CALM, "--at-most-once-keys", "once:*")
    cluster.transfer_to("n1")
    with Workers(cluster) as workers, cluster.client("n1") as pusher:
        for key in ("q", "once:q") * 10:
            waiting = workers.waiting_at("n2", f"BLPOP {key} 0")
            assert pusher.pipeline(transaction=False).rpush(key, "x").blpop([key], 0.01).execute() == [1, None]
            assert waiting.read_response() == [key.encode(), b"x"]


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL], ids=["stopped", "killed"])
def test_jobs_for_the_clients_of_a_server_that_has_ended_go_to_others(site, number):
    cluster = Cluster(site, None, CALM)
    cluster.transfer_to("n1")
    cluster.ask("n1", "XGROUP", "CREATE", "x", "g", "$", "MKSTREAM")
    commands = ("BLPOP q 0", "BLMOVE m active LEFT LEFT 0", "XREADGROUP GROUP g c BLOCK 0 STREAMS x >")
    with Workers(cluster) as workers:
        others = [workers.waiting_at(server, command) for server in ("n2", "n3") for command in commands][3:]
        cluster.servers["n2"].end(number)
        with cluster.client("n1") as client:
            client.pipeline().rpush("q", "a").rpush("m", "b").xadd("x", {"f": "v"}, id="1").execute()
        entries = [[b"x", [[b"1-0", [b"f", b"v"]]]]]
        assert [other.read_response() for other in others] == [[b"q", b"a"], b"b", entries]
    assert cluster.ask("n1", "LRANGE", "active", 0, -1) == [b"b"]
