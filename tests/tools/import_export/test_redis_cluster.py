"""Imports from a real Redis Cluster of three masters, and exports to one."""

from pathlib import Path

import pytest

from tests.support import certificates
from tests.support.redis_servers import fill, real_redis_cluster
from tests.support.server_processes import eventually
from tfraft.cli.moving import MoveDisplay

pytestmark = pytest.mark.process

LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)"
FIRST, SECOND, THIRD = "b", "c", "a"
"""A key of each master."""
FIRST_SLOT = 3300


@pytest.fixture(scope="module")
def running():
    with real_redis_cluster() as masters:
        yield masters


@pytest.fixture
def masters(running):
    for master in running:
        master.run("FLUSHALL", "FUNCTION FLUSH", f"CLUSTER SETSLOT {FIRST_SLOT} STABLE")
    return running


def at_progress(monkeypatch, wanted, action):
    """Acts once, when the first keys are shown in this phase."""
    show = MoveDisplay.progress

    def progress(self, phase, done, total):
        if phase == wanted and done:
            monkeypatch.setattr(MoveDisplay, "progress", show)
            action()

    monkeypatch.setattr(MoveDisplay, "progress", progress)


def begin_to_move_a_slot(masters):
    masters[0].call("CLUSTER", "SETSLOT", FIRST_SLOT, "MIGRATING", masters[1].call("CLUSTER", "MYID"))


@pytest.mark.parametrize("keys", [400, pytest.param(100_000, marks=[pytest.mark.campaign, pytest.mark.timeout(1800)])])
def test_a_round_trip_through_a_redis_cluster_keeps_everything(move, source, target, masters, keys):
    fill(source, keys, large=min(keys // 2, 2500), databases=[0])
    source.call("FUNCTION", "LOAD", LIBRARY)
    assert (move("import", source.url), move("export", masters[1].url)) == (0, 0), move.err
    assert move.out.startswith(f"exported {keys + 8:,} keys and 1 function library to the Redis Cluster of redis://")
    assert sum(master.call("DBSIZE") for master in masters) == keys + 8
    assert [master.call("FCALL", "one", 0) for master in masters] == [1, 1, 1]
    assert (move("import", masters[2].url, "--flush"), move.out.endswith(", and verified them\n")) == (0, True)
    assert (move("export", target.url), target.call("FCALL", "one", 0)) == (0, 1)
    (digest, details), (expected_digest, expected) = target.state(), source.state()
    assert [read for read in expected if details.get(read) != expected[read]][:5] == []
    assert digest == expected_digest


def test_a_master_with_more_keys_than_one_scan_returns_is_read_to_its_end(move, masters, cluster):
    masters[1].call("MSET", *(f"{{{SECOND}}}{number // 2}" for number in range(5000)))
    assert (move("import", masters[0].url), cluster.dbsize()) == (0, 2500)


@pytest.mark.parametrize(
    ("options", "code", "keys"), [([], 7, [0, 0, 1]), (["--replace"], 0, [1, 0, 1]), (["--flush"], 0, [1, 0, 0])]
)
def test_data_on_any_master_need_an_option(move, masters, cluster, options, code, keys):
    cluster.set(FIRST, 1)
    masters[2].call("SET", THIRD, 1)
    assert move("export", masters[0].url, *options) == code
    assert [master.call("DBSIZE") for master in masters] == keys


def test_keys_in_other_databases_are_refused_before_the_redis_cluster_changes(move, source, masters):
    source.run("SET a 1", "SELECT 3", "MSET b 1 c 1")
    masters[0].call("SET", FIRST, "kept")
    assert (move("import", source.url), move("export", masters[0].url, "--flush")) == (0, 7)
    assert "has no database for some keys (2 in database 3): MOVE them" in move.err
    assert [master.call("DBSIZE") for master in masters] == [1, 0, 0]


def test_a_valkey_cluster_with_several_databases_takes_them(move, source, target, masters):
    if not masters[0].call("CONFIG", "GET", "cluster-databases"):
        pytest.skip("several databases need Valkey 9")
    fill(source, 100, large=10)
    with real_redis_cluster("--cluster-databases", "16") as [node, *_]:
        assert (move("import", source.url), move("export", node.url), move("import", node.url, "--flush")) == (0, 0, 0)
    assert (move("export", target.url), target.state()) == (0, source.state())


@pytest.mark.parametrize(
    ("change", "difference"), [(f"DEL {THIRD}", f'key "{THIRD}"'), ("FUNCTION FLUSH", 'function library "lib"')]
)
def test_the_verification_asks_every_master(move, masters, cluster, monkeypatch, change, difference):
    cluster.set(THIRD, 1)
    cluster.execute("FUNCTION", "LOAD", LIBRARY)

    def before_the_verification(self, phase, done, total):
        if phase == "keys copied" and done:
            eventually(lambda: masters[2].call("FUNCTION", "LIST"), "the last write to arrive")
            masters[2].run(change)

    monkeypatch.setattr(MoveDisplay, "progress", before_the_verification)
    assert (move("export", masters[0].url), f"differs: {difference}" in move.err) == (4, True)


def test_a_library_of_only_one_master_is_imported(move, masters, cluster):
    masters[2].call("FUNCTION", "LOAD", LIBRARY)
    assert (move("import", masters[0].url), cluster.execute("FCALL", "one", 0)) == (0, 1)


def test_masters_with_different_versions_of_a_library_are_refused(move, masters, cluster):
    masters[0].call_all([("SET", FIRST, 1), ("FUNCTION", "LOAD", LIBRARY)])
    masters[2].call("FUNCTION", "LOAD", LIBRARY.replace("1", "2"))
    assert (move("import", masters[0].url), cluster.dbsize()) == (7, 0)
    assert 'different versions of the function library "lib"' in move.err


@pytest.mark.parametrize("command", ["import", "export"])
def test_a_redis_cluster_that_is_moving_a_slot_is_refused(move, masters, cluster, command):
    cluster.set(SECOND, 1)
    masters[2].call("SET", THIRD, 1)
    begin_to_move_a_slot(masters)
    assert (move(command, masters[2].url, "--flush"), "is moving slots" in move.err) == (7, True)
    assert (cluster.keys("*"), masters[2].call("KEYS", "*")) == ([SECOND.encode()], [THIRD.encode()])


def test_a_slot_that_begins_to_move_while_the_source_is_read_changes_nothing(move, masters, cluster, monkeypatch):
    masters[2].call("SET", THIRD, 1)
    at_progress(monkeypatch, "keys read", lambda: begin_to_move_a_slot(masters))
    assert (move("import", masters[0].url), cluster.dbsize()) == (7, 0)


def test_a_master_that_fails_while_the_source_is_read_changes_nothing(move, masters, cluster, monkeypatch):
    masters[1].call("SET", SECOND, 1)
    at_progress(monkeypatch, "keys read", lambda: masters[2].run("CLIENT KILL TYPE normal"))
    assert (move("import", masters[0].url), cluster.dbsize()) == (3, 0)


def test_an_export_stops_at_a_redirection(move, masters, cluster, monkeypatch):
    cluster.set(FIRST, 1)
    monkeypatch.setattr(MoveDisplay, "begin_writing", lambda self: begin_to_move_a_slot(masters))
    assert (move("export", masters[0].url), "is moving slots" in move.err) == (4, True)


def test_no_master_is_flushed_if_one_refuses_writes(move, masters, cluster):
    cluster.set(SECOND, 1)
    for master, key in zip(masters, (FIRST, SECOND, THIRD), strict=True):
        master.call("SET", key, "kept")
    masters[1].run("CONFIG SET min-replicas-to-write 1")
    try:
        assert (move("export", masters[0].url, "--flush"), "NOREPLICAS" in move.err) == (4, True)
    finally:
        masters[1].run("CONFIG SET min-replicas-to-write 0")
    assert [master.call("DBSIZE") for master in masters] == [1, 1, 1]


@pytest.mark.usefixtures("loader")
def test_the_file_of_one_master_gives_a_warning(move, masters):
    if not masters[0].has("HPEXPIREAT"):
        pytest.skip("files name their slots since Redis 7.4")
    masters[0].run(f"SET {FIRST} 1", "SAVE")
    assert move.import_pipe(Path(masters[0].directory, "dump.rdb").read_bytes()) == 0
    assert "warning: these are the data of only one node of a Redis Cluster" in move.out


def test_a_master_that_does_not_let_us_in_changes_nothing(move, masters, cluster):
    masters[0].call("SET", FIRST, 1)
    masters[2].run("CONFIG SET requirepass secret")
    try:
        assert (move("import", masters[0].url), cluster.dbsize()) == (3, 0)
    finally:
        masters[2].call("CONFIG", "SET", "requirepass", "")
    assert f"{masters[2].url} refuses the login" in move.err


def test_a_slot_without_a_master_is_refused(move, masters, cluster):
    masters[0].run("CONFIG SET cluster-require-full-coverage no", f"SET {FIRST} 1", "CLUSTER DELSLOTS 0")
    try:
        assert (move("import", masters[0].url), cluster.dbsize()) == (7, 0)
    finally:
        masters[0].run("CLUSTER ADDSLOTS 0")
    assert "have no master" in move.err


def test_every_master_gets_the_password_and_the_certificates(move, cluster, tmp_path):
    certificates.of_server(tmp_path), certificates.of_client(tmp_path)
    files = {"--tls-cert-file": "n1.crt", "--tls-key-file": "n1.key", "--tls-ca-cert-file": "n1-ca.crt"}
    options = [word for option, name in files.items() for word in (option, str(tmp_path / name))]
    cluster.mset({FIRST: 1, SECOND: 1, THIRD: 1})
    with real_redis_cluster(*options, "--tls-cluster", "yes", port_option="--tls-port") as masters:
        for master in masters:
            master.run("CONFIG SET requirepass s3cr#t")
        tls = "--redis-tls-ca", "n1-ca.crt", "--redis-tls-cert", "ada.crt", "--redis-tls-key", "ada.key"
        assert move("export", masters[0].url.replace("redis://", "rediss://:s3cr#t@"), *tls) == 0, move.err
        assert [master.call("DBSIZE") for master in masters] == [1, 1, 1]


def test_masters_that_announce_no_host_have_that_of_the_url(move, masters, cluster):
    masters[2].call("SET", THIRD, 1)
    masters[0].run("CONFIG SET cluster-preferred-endpoint-type unknown-endpoint")
    try:
        assert (move("import", masters[0].url), cluster.get(THIRD)) == (0, b"1")
    finally:
        masters[0].run("CONFIG SET cluster-preferred-endpoint-type ip")
