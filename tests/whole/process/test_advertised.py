"""The settings for what Redis clients are told: the address of each server, and the name of the master."""

import pytest
from redis import Redis
from redis.sentinel import Sentinel

from tests.support.server_processes import CALM, Site, eventually

pytestmark = pytest.mark.process

ADVERTISED = {"n1": ("localhost", 17379), "n2": ("localhost", 17380)}
"""Nothing connects to these addresses."""


@pytest.fixture(scope="module")
def ports(tmp_path_factory):
    """The real addresses for Redis clients of a leader n1 and its follower n2."""
    with Site(tmp_path_factory.mktemp("cluster")) as site:
        redis = {server: site.address(f"{server} for Redis clients") for server in ADVERTISED}
        for server in "n1", "n2":
            advertise = "{}:{}".format(*ADVERTISED[server])
            told = "--resp-advertise", advertise, "--sentinel-master=jobs"
            site.found_or_join(server, CALM, "--resp-listen", redis[server], *told)
        site.wait_for_voters("n1", "n2")
        yield {server: ("127.0.0.1", int(address.rpartition(":")[2])) for server, address in redis.items()}


@pytest.mark.parametrize("asked", ADVERTISED)
def test_sentinel_names_the_advertised_addresses_under_the_configured_name(ports, asked):
    with Sentinel([ports[asked]]) as sentinel:
        eventually(lambda: sentinel.discover_slaves("jobs") == [ADVERTISED["n2"]], "the address of the follower")
        assert sentinel.discover_master("jobs") == ADVERTISED["n1"]


def test_sentinel_has_no_address_for_another_name_than_the_configured_one(ports):
    with Redis(*ports["n1"]) as client:
        replies = [client.execute_command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", name) for name in ("jobs", "mymaster")]
    assert replies == [[b"localhost", b"17379"], None]


def test_cluster_nodes_names_the_advertised_addresses(ports):
    with Redis(*ports["n2"]) as client:
        expected = {"localhost:17379", "localhost:17380"}
        eventually(lambda: set(client.execute_command("CLUSTER NODES")) == expected, "both addresses")
