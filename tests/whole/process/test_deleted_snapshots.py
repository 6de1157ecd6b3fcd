"""A clean-up job deletes the snapshots of running servers, which have applied no entry since."""

import signal

import pytest
import redis

from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site, eventually

pytestmark = pytest.mark.process

WRITES = 6_000
"""More than the log keeps after a snapshot."""


def start(site, names):
    founders = ",".join(map(site.address, names))
    servers = [site.serve(name, "--founders", founders, "--resp-listen", site.address(f"r{name}")) for name in names]
    site.wait_for_voters(*names)
    eventually(lambda: "healthy" in site.tf_raft("status", at="n1").stdout, "a healthy cluster")
    return servers


def client_of(site, name):
    return redis.Redis.from_url(f"redis://{site.address(f'r{name}')}", socket_timeout=DEADLINE_S)


@pytest.mark.parametrize(("size", "affected"), [(1, 1), (3, 1), (3, 3)])
def test_all_writes_survive_a_restart_of_all_once_the_snapshots_are_replaced(tmp_path, size, affected):
    names = ["n1", "n2", "n3"][:size]
    with Site(tmp_path) as site:
        servers = start(site, names)
        with client_of(site, "n1") as client:
            pipeline = client.pipeline(transaction=False)
            for number in range(WRITES):
                pipeline.set(number, "x")
            pipeline.execute()
        for name in names[:affected]:
            with client_of(site, name) as client:
                client.dbsize()
                client.save()
            (snapshot,) = site.data(name).rglob("*.snapshot")
            snapshot.unlink()
        finding = f"{', '.join(names[:affected])} has replaced a deleted snapshot"
        eventually(lambda: finding in site.tf_raft("doctor", at="n1").stdout, "new snapshots")
        assert all(server.says(".snapshot was deleted") for server in servers[:affected])
        assert "degraded" in site.tf_raft("status", at="n1").stdout
        for server in servers:
            server.end(signal.SIGKILL)
        start(site, names)
        with client_of(site, "n1") as client:
            assert client.dbsize() == WRITES
