"""What an export has besides the visible keys, and what it removes from its target."""

import asyncio

import pytest

from tfraft.clusters.remote.cluster import RemoteCluster
from tfraft.store import codec

pytestmark = pytest.mark.process


def apply(address, *lines):
    """Execute commands as the servers for Redis clients do."""

    async def send():
        async with RemoteCluster([address]) as cluster:
            for line in lines:
                await cluster.client.apply(codec.encode(line.encode().split()), 60)

    asyncio.run(send())


@pytest.mark.parametrize(
    ("pops", "left"),
    [
        (["TF.BLOCK BLPOP jobs 0 t1 1 >=1"], "abc"),
        (["TF.BLOCK BRPOP jobs 0 t1 1 >=1", "TF.BLOCK BRPOP jobs 0 t2 1 >=1"], "abc"),
        (["TF.BLOCK BLPOP jobs 0 t1 1 >=1", "TF.BLOCK BLMPOP 0 1 jobs RIGHT COUNT 2 t2 1 >=1"], "abc"),
        (["TF.WAIT BLPOP jobs 0 t1"], "abc"),
        (["TF.BLOCK BLPOP jobs 0 t1 1 >=1", "TF.DELIVERED t1"], "bc"),
        (["TF.BLOCK BLPOP jobs 0 t1 1 <=1"], "bc"),
        (["TF.BLOCK BLPOP jobs 0 t1 1 >=1", "DEL jobs"], ""),
    ],
)
def test_an_export_has_the_items_that_the_cluster_would_put_back(move, target, pops, left):
    apply(move.address, "TF.DELIVERED t1 t2", "FLUSHALL", "RPUSH jobs a b c", *pops)
    assert move("export", target.url) == 0, move.err
    assert b"".join(target.call("LRANGE", "jobs", 0, -1)) == left.encode()


def test_an_emptied_key_is_exported_with_its_database_scores_and_deadline(move, target):
    lines = ["ZADD jobs 1.5 a", "PEXPIREAT jobs 9999999999999", "TF.BLOCK BZPOPMIN jobs 0 t1 1 >=1"]
    apply(move.address, "TF.DELIVERED t1 t2", "FLUSHALL", *(f"TF.IN 3 {line}" for line in lines))
    assert move("export", target.url) == 0, move.err
    _, score, left_ms = target.call_all([("SELECT", 3), ("ZSCORE", "jobs", "a"), ("PTTL", "jobs")])
    assert (float(score), left_ms > 0) == (1.5, True)


def test_an_export_that_cannot_delete_the_libraries_of_the_target_changes_nothing(move, target, cluster):
    if not target.has("FUNCTION"):
        pytest.skip("functions need Redis 7.0")
    cluster.set("a", 1)
    target.call("FUNCTION", "LOAD", "#!lua name=old\nredis.register_function('one', function() return 1 end)")
    target.run("SET own 1", "ACL SETUSER ada on >secret ~* +@all -@scripting")
    assert move("export", target.url.replace("//", "//ada:secret@"), "--flush") == 4
    assert ("refuses FUNCTION FLUSH" in move.err, target.call("KEYS", "*")) == (True, [b"own"])


@pytest.fixture
def expiring_in_masses(cluster):
    """The removal of these keys and fields begins now, and takes two seconds."""
    cluster.set("stays", 1)
    cluster.hset("partly", "stays", 1)
    pipeline = cluster.pipeline()
    pairs = [word for number in range(200_000) for word in (number, "v")]
    pipeline.execute_command("MSETEX", 200_000, *pairs, "PX", 1)
    pipeline.execute_command("HSETEX", "partly", "PX", 1, "FIELDS", 200_000, *pairs)
    pipeline.execute_command("HSETEX", "wholly", "PX", 2, "FIELDS", 1, "f", "v")
    pipeline.execute()


@pytest.mark.slow
def test_an_export_during_a_mass_expiry_has_only_the_other_keys(move, target, expiring_in_masses):
    assert move("export", target.url) == 0, move.err
    assert sorted(target.call("KEYS", "*")) == [b"partly", b"stays"]
    assert target.call("HKEYS", "partly") == [b"stays"]


@pytest.mark.slow
def test_an_export_during_a_mass_expiry_can_be_imported(move, cluster, expiring_in_masses):
    assert move("export", "data") == 0, move.err
    assert move("import", "data", "--flush") == 0, move.err
    assert sorted(cluster.keys("*")) == [b"partly", b"stays"]
    assert cluster.hkeys("partly") == [b"stays"]
