"""The checks of the hosts and addresses at which clients reach the servers."""

from dataclasses import replace

import pytest

from tfraft.node.reporting.status import NodeStatus
from tfraft.server.health.cluster_status import ClusterStatus
from tfraft.tools.doctor.facts import Facts
from tfraft.tools.doctor.setup import closed_redis_port, wrong_setup

VOTERS = {"n1": "10.0.0.1:7001", "n2": "10.0.0.2:7001", "n3": "10.0.0.3:7001"}
ALL = "10.0.0.1,10.0.0.2,10.0.0.3"
RIGHT = ["10.0.0.1:6379", "10.0.0.2:6379", "10.0.0.3:6379"]


def facts(*changes, voters=VOTERS, **others):
    base = NodeStatus("", "follower", 1, None, None, 1, 1, 1, 1, voters, [])
    statuses = {name: replace(base, server_id=name, **change) for name, change in zip(voters, changes, strict=True)}
    return Facts(ClusterStatus(voters, statuses), **others)


def findings(*changes, voters=VOTERS):
    return [diagnosis.what for diagnosis in wrong_setup(facts(*changes, voters=voters))]


def certificates(*versions):
    """The fields of a server that has loaded certificates with these hosts, one after another."""
    *earlier, current = versions
    return {"shared_settings": {"tls_cert": current}, "earlier_certificate_hosts": [one.split(",") for one in earlier]}


@pytest.mark.parametrize(("renewed", "subject"), [(1, "n1"), (2, "Each of n1, n2"), (3, "Each of n1, n2, n3")])
def test_dropped_host_is_reported_on_any_number_of_servers(renewed, subject):
    changes = [certificates(f"{ALL},proxy", ALL)] * renewed + [certificates(f"{ALL},proxy")] * (3 - renewed)
    assert findings(*changes) == [f"{subject} has no certificate for proxy."]


def test_own_name_of_one_server_is_not_missed_at_the_others():
    assert findings(certificates(f"{ALL},one.example"), certificates(ALL), certificates(ALL)) == []


@pytest.mark.parametrize(
    ("hosts_of_n3", "found"), [("10.0.0.7,proxy", []), ("10.0.0.7", ["n3 has no certificate for proxy."])]
)
def test_moved_server_needs_the_host_of_the_proxy_but_not_its_old_one(hosts_of_n3, found):
    old = certificates(f"{ALL},proxy")
    assert findings(old, old, certificates(hosts_of_n3), voters=VOTERS | {"n3": "10.0.0.7:7001"}) == found


def test_old_host_of_a_moved_server_may_be_dropped():
    renewed = certificates(ALL, "10.0.0.1,10.0.0.2,10.0.0.7")
    assert findings(renewed, renewed, renewed, voters=VOTERS | {"n3": "10.0.0.7:7001"}) == []


@pytest.mark.parametrize(
    ("addresses", "found"),
    [
        (RIGHT, []),
        (["127.0.0.1:40001", "127.0.0.1:40002", "127.0.0.1:40003"], []),
        (["proxy:6379"] * 3, []),
        ([*RIGHT[:2], ""], []),
        ([*RIGHT[:2], "off"], []),
        ([*RIGHT[:2], "127.0.0.1:40003"], ["n3 sends Redis clients to 127.0.0.1:40003."]),
        ([*RIGHT[:2], RIGHT[1]], ["Each of n2, n3 sends Redis clients to 10.0.0.2:6379."]),
    ],
    ids=["right", "no Redis clients", "a proxy", "an older server", "no port", "a default port", "a copied address"],
)
def test_address_for_redis_clients_is_compared_with_the_others(addresses, found):
    assert findings(*({"redis_address": address} for address in addresses)) == found


def test_voter_without_a_redis_port_is_reported_once_there_are_sentinel_clients():
    asked = {"redis_address": RIGHT[0], "metrics": [("resp_commands_total", {"command": "sentinel"}, 1)]}
    assert findings(asked, {}, {"redis_address": "off"}) == ["n3 has no port for Redis clients."]


def test_redis_address_must_be_in_the_certificate():
    settings = {"tls_cert": ALL, "resp_tls": "true"}
    changes = [{"redis_address": address, "shared_settings": settings} for address in (*RIGHT[:2], "n3.example:6379")]
    assert findings(*changes) == ["n3 sends Redis clients to n3.example:6379."]


@pytest.mark.parametrize(("accepting", "named"), [("n1 n2", [("n3",)]), ("n1", []), ("n1 n2 n3", [])])
def test_closed_redis_port_is_reported_only_if_most_others_are_open(accepting, named):
    ports = {name: name in accepting for name in VOTERS}
    known = facts(*({"redis_address": address} for address in RIGHT), redis_ports=ports)
    assert [diagnosis.servers for diagnosis in closed_redis_port(known)] == named
