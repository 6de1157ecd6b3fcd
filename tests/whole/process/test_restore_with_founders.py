"""Readiness of real servers with the same founders, after a wrong restore and after a correct one."""

import shutil
from functools import partial
from http.client import HTTPConnection

import pytest

from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import CALM, Site, eventually

pytestmark = [pytest.mark.process, pytest.mark.slow]

NAMES = "n1", "n2", "n3"


def serve(site, name):
    founders = ",".join(map(site.address, NAMES))
    return site.serve(name, CALM, "--founders", founders, "--http-listen", site.address(f"http {name}"))


def readiness(site, name):
    """The answer to /readyz; empty if there is none."""
    connection = HTTPConnection(site.address(f"http {name}"), timeout=DEADLINE_S)
    try:
        connection.request("GET", "/readyz")
        return connection.getresponse().read().decode().strip()
    except ConnectionError:
        return ""
    finally:
        connection.close()


def wait_until_ready(site, *names):
    eventually(lambda: all(readiness(site, name) == "ok" for name in names), f"{names} to be ready")


def found_and_back_up(site):
    servers = {name: serve(site, name) for name in NAMES}
    site.wait_for_voters(*NAMES)
    assert site.tf_raft("backup", str(site.path / "backup"), at="n1").returncode == 0
    return servers


def wipe(site, server):
    server.process.kill()
    server.exit_code()
    shutil.rmtree(site.data(server.server_id))


def restore(site, name):
    options = f"--id={name}", f"--data-dir={site.data(name)}", f"--advertise={site.address(name)}"
    assert site.run("restore", str(site.path / "backup"), *options).returncode == 0
    return serve(site, name)


def test_servers_that_were_each_restored_are_not_ready_until_they_form_one_cluster(tmp_path):
    with Site(tmp_path) as site:
        for server in found_and_back_up(site).values():
            wipe(site, server)
        n1 = restore(site, "n1")
        wait_until_ready(site, "n1")
        n2 = restore(site, "n2")
        assert eventually(partial(readiness, site, "n2"), "an answer") != "ok"
        n3 = restore(site, "n3")
        for server in n1, n2, n3:
            eventually(partial(server.says, "finds another cluster, and is not ready"), "the error in the log")
            assert "move their data directories away" in readiness(site, server.server_id)
        assert site.tf_raft("status", at="n1").returncode != 0

        wipe(site, n2)
        eventually(partial(serve(site, "n2").says, "there are several clusters"), "n2 to refuse to choose")
        wipe(site, n3)
        serve(site, "n3")
        wait_until_ready(site, *NAMES)
        eventually(lambda: site.tf_raft("status", at="n1").returncode == 0, "status to succeed")


def test_restored_server_is_ready_as_soon_as_the_old_cluster_has_no_leader(tmp_path):
    with Site(tmp_path) as site:
        servers = found_and_back_up(site)
        last, middle, first = sorted(NAMES, key=site.address)  # The old cluster's address is asked first.
        wipe(site, servers[first])
        wait_until_ready(site, middle, last)
        restored = restore(site, first)
        eventually(partial(restored.says, "finds another cluster, and is not ready"), "the error in the log")
        for name in middle, last:
            wipe(site, servers[name])
            serve(site, name)
            wait_until_ready(site, first, name)


def test_only_founder_that_has_lost_its_data_is_not_ready(tmp_path):
    with Site(tmp_path) as site:
        options = ("--http-listen", site.address("http of n1"))
        n1 = site.found("n1", *options)
        site.join("n2", "n1")
        site.join("n3", "n1")
        site.wait_for_voters(*NAMES)
        wipe(site, n1)
        again = site.serve_alone("n1", *options)
        eventually(partial(again.says, "finds another cluster, and is not ready"), "the error in the log")
        assert site.tf_raft("status", at="n1").returncode == 5
