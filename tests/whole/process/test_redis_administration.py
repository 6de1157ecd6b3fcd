"""Functions, failovers, snapshots and the memory limit, through Redis clients of real servers."""

from contextlib import ExitStack

import pytest
from redis import Redis
from redis.exceptions import OutOfMemoryError

from tests.support.server_processes import CALM, Site, eventually

pytestmark = pytest.mark.process

LIBRARY = """#!lua name=counters
redis.register_function('add', function(keys) return redis.call('INCR', keys[1]) end)
redis.register_function{function_name='get', flags={'no-writes'}, callback=function(keys)
    return redis.call('GET', keys[1])
end}"""


@pytest.fixture(scope="module")
def clients(tmp_path_factory):
    """A client of each server of a cluster that has the library."""
    with Site(tmp_path_factory.mktemp("cluster")) as site, ExitStack() as stack:
        clients = {}
        for server in "n1", "n2":
            address = site.address(f"{server} for Redis clients")
            site.found_or_join(server, CALM, "--resp-listen", address)
            clients[server] = stack.enter_context(Redis.from_url(f"redis://{address}"))
        site.wait_for_voters("n1", "n2")
        clients["n2"].function_load(LIBRARY)
        yield clients


def leader_and_follower(clients):
    return sorted(clients.values(), key=lambda client: client.info("raft")["raft_role"] != "leader")


@pytest.mark.parametrize("asked", [0, 1], ids=["at the leader", "at the follower"])
def test_sentinel_failover_makes_the_follower_lead_and_it_has_the_functions(clients, asked):
    before = leader_and_follower(clients)
    count = before[0].fcall("add", 1, "n")
    before[asked].execute_command("SENTINEL", "FAILOVER", "mymaster")
    eventually(lambda: before[1].info("raft")["raft_role"] == "leader", "the follower to count its votes")
    assert leader_and_follower(clients) == before[::-1]
    assert before[1].fcall("add", 1, "n") == count + 1


def test_a_follower_runs_a_function_that_only_reads(clients):
    leader, follower = leader_and_follower(clients)
    leader.set("read", "x")
    assert (
        follower.pipeline(False).execute_command("READMODE", "follower").fcall_ro("get", 1, "read").execute()[1] == b"x"
    )


def test_hits_and_misses_count_where_the_client_is_and_those_of_scripts_where_they_run(clients):
    leader, follower = leader_and_follower(clients)
    for client in (leader, follower):
        client.config_resetstat()
    follower.hset("hash", "a", 1), follower.hgetall("hash"), follower.get("none"), follower.fcall("get", 1, "none")
    counts = [(stats["keyspace_hits"], stats["keyspace_misses"]) for stats in (leader.info(), follower.info())]
    assert counts == [(0, 1), (1, 1)]


def test_save_takes_a_snapshot_that_lastsave_and_info_show(clients):
    leader, _ = leader_and_follower(clients)
    leader.set("saved", 1)
    before, (now_s, _) = leader.info("persistence"), leader.time()
    leader.save()
    after = leader.info("persistence")
    assert before["rdb_changes_since_last_save"] > 0 == after["rdb_changes_since_last_save"]
    assert after["rdb_saves"] == before["rdb_saves"] + 1
    assert leader.lastsave().timestamp() == after["rdb_last_save_time"] >= now_s


def test_config_set_changes_the_memory_limit(clients):
    leader, _ = leader_and_follower(clients)
    leader.config_set("maxmemory", "1mb")
    with pytest.raises(OutOfMemoryError):
        leader.set("large", 1)
    with pytest.raises(OutOfMemoryError):
        leader.pipeline().set("large", 1).execute()
    leader.config_set("maxmemory", 0)
    assert leader.set("large", 1)
