"""Real servers that wait for their founders or their cluster say why, to operators and to clients."""

from urllib.error import HTTPError
from urllib.request import urlopen

import pytest
import redis

import tfraft
from tests.support.server_processes import CALM, Site, eventually
from tfraft.cli.exit_codes import ExitCode

pytestmark = pytest.mark.process

NAMES = "n1", "n2", "n3"


def founders_of(site):
    return ",".join(map(site.address, NAMES))


@pytest.fixture(scope="module")
def lone_founder(tmp_path_factory):
    with Site(tmp_path_factory.mktemp("lone founder")) as site:
        server = site.serve("n1", "--founders", founders_of(site))
        eventually(lambda: server.says("has not joined yet"), "n1 to wait")
        yield site


@pytest.mark.parametrize(
    "command", [["status"], pytest.param(["doctor"], marks=pytest.mark.ci), ["prompt", "--timeout=1"]], ids=str
)
def test_waiting_founder_gives_commands_its_reason(lone_founder, command):
    done = lone_founder.tf_raft(*command, at="n1", script="SET a 1\n")
    printed = " ".join((done.stdout + done.stderr).split())
    assert "creates the cluster when all founders are running; no answer from" in printed
    assert "No server answers" not in printed
    assert done.returncode != ExitCode.OK


def test_waiting_founder_gives_connect_its_reason(lone_founder):
    with pytest.raises(tfraft.Unavailable, match=r"n1 answers, but has not joined a cluster yet: .* no answer from"):
        tfraft.connect(lone_founder.address("n1"), timeout_s=2)


def test_founder_whose_address_is_listed_in_another_form_says_so(tmp_path):
    with Site(tmp_path) as site:
        server = site.serve("n1", "--founders", site.address("n1").replace("127.0.0.1", "localhost"))
        eventually(lambda: server.says(f"own address, {site.address('n1')}, is not in founders"), "the cause")


def test_joining_server_that_the_leader_cannot_reach_gives_its_reason(tmp_path):
    with Site(tmp_path) as site:
        site.found("n1").wait_until_it_leads()
        server = site.serve("n2", "--join", site.address("n1"), "--advertise", site.address("nowhere"))
        eventually(lambda: server.says("n2 has not joined yet: n2 made no progress"), "n2 to fail")
        assert "has not joined a cluster yet: n2 made no progress" in site.tf_raft("status", at="n2").stderr


@pytest.fixture(scope="module")
def one_id_for_all(tmp_path_factory):
    """Three founders were started with the id n1. Yields the site, and the name of the one that keeps running."""
    with Site(tmp_path_factory.mktemp("one id")) as site:
        first = min(NAMES, key=site.address)
        for name in NAMES:
            ports = f"--resp-listen={site.address(f'redis {name}')}", f"--http-listen={site.address(f'http {name}')}"
            site.serve(name, "--id=n1", "--founders", founders_of(site), *ports)
        for server in site.servers:
            if server.server_id != first:
                server.exit_code()
        eventually(lambda: "all founders vote" in site.tf_raft("status", at=first).stdout, "the first one to lead")
        yield site, first


def test_founders_with_a_copied_id_name_that_cause(one_id_for_all):
    site, first = one_id_for_all
    others = [server.last_words for server in site.servers if server.server_id != first]
    assert others == 2 * [f"n1 is already a member, and runs at {site.address(first)}: give each server its own id"]


def test_redis_client_of_an_incomplete_cluster_learns_why_nothing_was_executed(one_id_for_all):
    site, first = one_id_for_all
    host, port = site.address(f"redis {first}").split(":")
    refusal = pytest.raises(redis.exceptions.ClusterDownError, match="accepts no write until all 3 founders vote")
    with redis.Redis(host, int(port), socket_timeout=None) as client, refusal:
        client.set("a", 1)


def test_status_of_an_incomplete_cluster_fails(one_id_for_all):
    site, first = one_id_for_all
    done = site.tf_raft("status", at=first)
    assert "degraded · quorum 1 of 1 · can lose 0 nodes · n1 accepts no write until all founders vote" in done.stdout
    assert done.returncode == ExitCode.UNHEALTHY


def test_incomplete_cluster_is_not_ready(one_id_for_all):
    site, first = one_id_for_all
    with pytest.raises(HTTPError) as refusal, urlopen(f"http://{site.address(f'http {first}')}/readyz"):
        pass
    with refusal.value as answer:
        assert answer.read().startswith(b"the cluster is new")


def test_restored_server_without_its_other_founders_serves_and_is_degraded(tmp_path):
    with Site(tmp_path) as site:
        site.found("old").wait_until_it_leads()
        assert site.tf_raft("backup", str(tmp_path / "backup"), at="old").returncode == ExitCode.OK
        place = "--id=n1", f"--data-dir={site.data('n1')}", f"--advertise={site.address('n1')}"
        assert site.run("restore", str(tmp_path / "backup"), *place).returncode == ExitCode.OK
        site.serve("n1", CALM, "--founders", founders_of(site)).wait_until_it_leads()
        assert site.tf_raft("prompt", at="n1", script="SET a 1\n").stdout == "OK\n"
        summary = site.tf_raft("status", at="n1").stdout.splitlines()[-1]
        assert summary.startswith("degraded · quorum 1 of 1 · can lose 0 nodes · n1 lacks founders")


def test_surplus_address_in_founders_does_not_block_a_restart_in_turn(tmp_path):
    with Site(tmp_path) as site:
        site.found("n1").wait_until_it_leads()
        assert site.tf_raft("prompt", at="n1", script="SET a 1\n").stdout == "OK\n"
        assert site.servers[0].end() == ExitCode.OK
        for name in NAMES:
            site.serve(name, CALM, "--founders", f"{founders_of(site)},{site.address('n4')}")
        site.wait_for_voters(*NAMES)
        expected = "degraded · quorum 2 of 3 · can lose 1 node · n1 lacks founders"
        eventually(lambda: expected in site.tf_raft("status", at="n1").stdout, "permission to stop a server")
