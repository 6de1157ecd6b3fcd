"""Older copies are laid over the data directories of a cluster, one of whose servers has taken a snapshot since."""

import shutil

import pytest
import redis

from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site, eventually

pytestmark = pytest.mark.process

NAMES = ("n1", "n2", "n3")


def start(site, *names):
    founders = ",".join(map(site.address, NAMES))
    return [site.serve(name, "--founders", founders, "--resp-listen", site.address(f"r{name}")) for name in names]


def client_of(site, name):
    return redis.Redis.from_url(f"redis://{site.address(f'r{name}')}", socket_timeout=DEADLINE_S)


def wait_until_healthy(site):
    site.wait_for_voters(*NAMES)
    eventually(lambda: "healthy" in site.tf_raft("status", at="n1").stdout, "a healthy cluster")


def stop(servers):
    for server in servers:
        server.process.kill()
        server.exit_code()


def test_server_with_a_later_snapshot_gets_the_data_of_the_others(tmp_path):
    with Site(tmp_path) as site:
        servers = start(site, *NAMES)
        wait_until_healthy(site)
        stop(servers)
        for name in NAMES:
            shutil.copytree(site.data(name), tmp_path / f"copy-{name}")
        servers = start(site, *NAMES)
        wait_until_healthy(site)
        with client_of(site, "n1") as client:
            client.set("before", "1")
            client.dbsize()  # Waits until this server has applied the write.
            client.save()
        stop(servers)
        for name in NAMES:
            shutil.copytree(tmp_path / f"copy-{name}", site.data(name), dirs_exist_ok=True)

        start(site, "n2", "n3")
        site.wait_for_leader("n2", "n3")
        with client_of(site, "n2") as client:
            client.set("after", "1")
        (late,) = start(site, "n1")
        wait_until_healthy(site)
        eventually(lambda: site.tf_raft("transfer", "n1", at="n1").returncode == 0, "n1 to lead")
        with client_of(site, "n1") as client:
            assert client.keys() == [b"after"]
        assert late.says(".snapshot.unreached")
