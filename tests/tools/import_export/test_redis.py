"""Imports from a real Redis, and exports to one. Set REDIS_SERVER to try other versions."""

import json
import subprocess
from contextlib import closing
from pathlib import Path

import pytest

from tests.support import certificates
from tests.support.redis_servers import FAR_MS, fill, real_redis, redis_program
from tests.support.server_processes import eventually
from tfraft.cli.moving import MoveDisplay
from tfraft.errors import DataError
from tfraft.store import MAX_VALUE_BYTES
from tfraft.tools.import_export.redis_endpoint import RedisEndpoint, parse_redis_url

pytestmark = pytest.mark.process


@pytest.fixture
def after_the_copy(monkeypatch):
    """Lets a test act between the copy and its verification, when the last key is shown as copied."""

    def install(action):
        show = MoveDisplay.progress

        def progress(self, phase, done, total):
            show(self, phase, done, total)
            if phase == "keys copied" and done == total:
                action()

        monkeypatch.setattr(MoveDisplay, "progress", progress)

    return install


def test_a_round_trip_keeps_all_types_deadlines_and_pending_entries(move, source, target):
    fill(source, 400)
    assert move("import", source.url) == 0
    assert move.out.startswith(f"imported 408 keys from {source.url} in ")
    assert move("export", target.url) == 0
    assert move.out.endswith(", and verified them\n")
    assert target.state() == source.state()


def test_a_round_trip_through_an_rdb_file_and_a_file_of_commands_keeps_everything(move, source, target):
    fill(source, 100)
    source.call("SAVE")
    assert move("import", f"{source.directory}/dump.rdb", "--redis-server", redis_program()) == 0
    assert move("export", "data.resp") == 0
    assert move("import", "data.resp", "--flush") == 0
    assert move("export", target.url) == 0
    assert target.state() == source.state()


def test_function_libraries_are_carried(move, source, target, cluster):
    if not source.has("FUNCTION"):
        pytest.skip("functions need Redis 7.0")
    source.call("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('one', function() return 1 end)")
    assert (move("import", source.url), cluster.execute("FCALL", "one", 0)) == (0, 1)
    assert move.out.startswith("imported 0 keys and 1 function library from")
    assert (move("export", target.url), target.call("FCALL", "one", 0)) == (0, 1)
    assert (move("import", source.url), "already has function libraries" in move.err) == (7, True)


def test_redis_cli_loads_an_exported_file(move, source, target):
    if not source.has("PEXPIRETIME"):
        pytest.skip("files need Redis 7.0")
    fill(source, 100, large=10)
    assert (move("import", source.url), move("export", "data.resp")) == (0, 0)
    program = Path(redis_program()).with_name("redis-cli")
    subprocess.run(
        [program, "-p", str(target.port), "--pipe"], input=Path("data.resp").read_bytes(), check=True, timeout=60
    )
    assert target.state() == source.state()


def test_commands_after_the_rdb_data_of_an_append_only_file_are_imported(move, source, cluster):
    source.run("RPUSH jobs a", "SAVE")
    tail = b"*3\r\n$5\r\nRPUSH\r\n$4\r\njobs\r\n$1\r\nb\r\n"
    Path("appendonly.aof").write_bytes(Path(source.directory, "dump.rdb").read_bytes() + tail)
    assert move("import", "appendonly.aof", "--redis-server", redis_program()) == 0
    assert cluster.execute("LRANGE", "jobs", 0, -1) == [b"a", b"b"]


def test_a_damaged_rdb_file_changes_nothing(move, source, cluster):
    source.run("RPUSH jobs a b c", "SAVE")
    cluster.set("kept", 1)
    Path("dump.rdb").write_bytes(Path(source.directory, "dump.rdb").read_bytes()[:-15])
    assert move("import", "dump.rdb", "--flush", "--redis-server", redis_program()) == 7
    assert "cannot read dump.rdb: " in move.err
    assert cluster.get("kept") == b"1"


def test_a_collection_larger_than_a_request_is_carried(move, source, target):
    source.call_all([("RPUSH", "k", *["small"] * 3000), *[("RPUSH", "k", bytes([n]) * 3_000_000) for n in range(7)]])
    assert (move("import", source.url), move("export", target.url)) == (0, 0)
    assert target.state() == source.state()


def test_keys_that_cannot_be_carried_are_listed_and_the_others_are_imported(move, cluster):
    with real_redis("--databases", "20") as source:
        too_long = bytes(MAX_VALUE_BYTES + 1)
        source.call_all([("SET", "a", 1), ("SET", b"big\x1b", too_long), ("RPUSH", "list", "a" * 70_000, too_long)])
        source.run("SELECT 17", "SET far 1")
        assert move("import", source.url, "--json") == 4
    value = json.loads(move.out)["value"]
    assert sorted(problem["what"] for problem in value["problems"]) == [
        'key "big\\x1b" in database 0',
        'key "far" in database 17',
        'key "list" in database 0',
    ]
    assert (value["keys"], value["differences"], cluster.keys("*")) == (1, 0, [b"a"])


def test_keys_that_a_target_has_no_database_for_are_listed(move, source):
    source.run("SET a 1", "SELECT 3", "SET b 1")
    assert move("import", source.url) == 0
    with real_redis("--databases", "1") as target:
        assert move("export", target.url) == 4
        assert target.call("KEYS", "*") == [b"a"]
    assert 'not carried: key "b" in database 3: ' in move.err


def test_fields_never_lose_their_deadlines_silently(move, cluster, target):
    cluster.execute("HSET", "user", "token", "t")
    cluster.execute("HPEXPIREAT", "user", FAR_MS, "FIELDS", 1, "token")
    if target.has("HPEXPIREAT"):
        assert (move("export", target.url), target.run("HPEXPIRETIME user FIELDS 1 token")) == (0, [[FAR_MS]])
    else:
        assert (move("export", target.url), target.call("DBSIZE")) == (4, 0)
        assert "fields that expire need Redis 7.4" in move.err


@pytest.mark.parametrize(
    ("option", "code", "keys"),
    [
        (None, 7, {b"own": b"1", b"a": b"old"}),
        ("--replace", 0, {b"own": b"1", b"a": b"new"}),
        ("--flush", 0, {b"a": b"new"}),
    ],
)
def test_a_target_with_data_needs_an_option(move, source, cluster, option, code, keys):
    source.run("SET a new")
    cluster.mset({"own": 1, "a": "old"})
    assert move("import", source.url, *filter(None, [option])) == code
    assert {key: cluster.get(key) for key in cluster.keys("*")} == keys


def test_an_export_refuses_a_redis_with_data_in_any_database(move, target):
    target.run("SELECT 9", "SET own 1")
    assert move("export", target.url) == 7
    assert "already has 1 key; nothing was changed" in move.err


@pytest.mark.parametrize(("command", "host"), [("import", "127.0.0.1"), ("export", "localhost")])
def test_the_cluster_is_not_flushed_for_a_move_to_itself(move, address, cluster, command, host):
    move.address = move.address.replace("127.0.0.1", host)
    cluster.set("a", 1)
    assert move(command, f"redis://{address[1]}", "--flush") == 2
    assert cluster.get("a") == b"1"


FOR_CHANGES = "SET string 1", "RPUSH list a b", "SADD set a b", "ZADD zset 1 a", "HSET hash f v g v", "XADD s 1-1 f v"
CHANGES = [
    ["INCR string"],
    ["EXPIRE string 1000"],
    ["PERSIST expiring"],
    ["EXPIRE expiring 2000"],
    ["SET new 1"],
    ["DEL set"],
    ["RPOP list"],
    ["LSET list 0 b"],
    ["SREM set a", "SADD set c"],
    ["ZINCRBY zset 1 a"],
    ["HSET hash f w"],
    ["HDEL hash f", "HSET hash h v"],
    ["EXPIRE hash 1000"],
    ["DEL list", "SADD list a b"],
    ["XDEL s 1-1"],
    ["XGROUP CREATE s g 0"],
]


@pytest.mark.parametrize("changes", CHANGES, ids=" ".join)
def test_the_verification_finds_a_write_to_the_source(move, source, after_the_copy, changes):
    source.run(*FOR_CHANGES, "SET expiring 1 EX 1000")
    after_the_copy(lambda: source.run(*changes))
    assert move("import", source.url) == 4
    assert "has found 1 difference, probably because the source" in move.out


def test_a_write_that_the_verification_cannot_see_gives_a_warning(move, source, after_the_copy):
    source.run("SET a 1")
    after_the_copy(lambda: source.run("INCR a", "DECR a"))
    assert move("import", source.url) == 0
    assert "warning: the source was written to" in move.out


def test_an_empty_redis_does_not_flush_the_cluster(move, source, cluster):
    assert move("import", source.url, "--flush") == 0
    cluster.set("kept", 1)
    assert (move("import", source.url, "--flush"), cluster.keys("*")) == (7, [b"kept"])
    assert "has no keys to carry, and --flush would delete 1 key of the cluster" in move.err


def test_a_source_with_only_a_function_library_does_not_flush_keys(move, source, target, cluster):
    if not source.has("FUNCTION"):
        pytest.skip("functions need Redis 7.0")
    source.call("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('one', function() return 1 end)")
    target.run("SET kept 1")
    assert [move("import", source.url, "--flush") for _ in range(2)] == [0, 0]
    assert move("export", target.url, "--flush") == 7
    cluster.set("kept", 1)
    assert move("import", source.url, "--flush") == 7


def test_an_empty_cluster_does_not_flush_a_redis(move, target):
    target.run("SET kept 1")
    assert (move("export", target.url, "--flush"), target.call("KEYS", "*")) == (7, [b"kept"])


@pytest.mark.parametrize("rules", ["~a +@all", "~* +@all -lrange", "~* +@all -mget", "~* +@all -scan"])
def test_a_source_that_the_user_can_only_partly_read_changes_nothing(move, source, cluster, rules):
    source.run("SET a 1", "RPUSH b 1", f"ACL SETUSER ada on >secret {rules}")
    cluster.set("kept", 1)
    assert move("import", source.url.replace("//", "//ada:secret@"), "--flush") == 7
    assert ("NOPERM" in move.err, cluster.keys("*")) == (True, [b"kept"])


def test_an_import_without_a_place_for_its_copy_changes_nothing(move, source, cluster, monkeypatch):
    source.run("SET a 1")
    cluster.set("kept", 1)
    with monkeypatch.context() as patch:  # pytest itself needs the directory afterwards.
        patch.setattr("tempfile.tempdir", "missing")
        assert (move("import", source.url, "--flush"), cluster.keys("*")) == (4, [b"kept"])
    assert "TMPDIR chooses its directory" in move.err


def test_a_source_that_closes_idle_connections_is_verified(move, source, after_the_copy):
    source.run("SET a 1")
    after_the_copy(lambda: source.run("CLIENT KILL TYPE normal"))
    assert move("import", source.url) == 0


@pytest.fixture
def replica(source, target):
    source.run("CONFIG SET repl-diskless-sync-delay 0", "CONFIG SET repl-ping-replica-period 1", "SET a 1")
    target.run(f"REPLICAOF 127.0.0.1 {source.port}")
    eventually(lambda: b"master_link_status:up" in target.call("INFO"), "the replica to be in sync")
    return target


def test_a_replica_of_a_paused_master_can_be_imported(move, source, replica, cluster):
    source.run("CLIENT PAUSE 600000 WRITE")
    assert (move("import", replica.url), cluster.get("a")) == (0, b"1")
    assert "warning: the source is a replica" in move.out


def test_an_import_waits_until_a_replica_has_received_the_last_write(move, source, replica, cluster, monkeypatch):
    show, writes = MoveDisplay.progress, [2, 3, 4]

    def write_while_it_waits(self, phase, done, total):
        show(self, phase, done, total)
        if phase.startswith("waiting for the replica") and writes:
            source.run(f"SET a {writes.pop(0)}", "WAIT 1 0")

    monkeypatch.setattr(MoveDisplay, "progress", write_while_it_waits)
    assert (move("import", replica.url), cluster.get("a")) == (0, b"4")


def test_an_export_to_a_replica_names_its_master(move, source, replica):
    assert move("export", replica.url, "--flush") == 2
    assert move.err.endswith(f"is a replica: export to its master, 127.0.0.1:{source.port}\n")


def test_a_replica_without_its_master_changes_nothing(move, source, replica, cluster):
    source.run("CONFIG SET requirepass new", "CLIENT KILL TYPE replica", "SET a 2")
    eventually(lambda: b"master_link_status:down" in replica.call("INFO"), "the link to fail")
    assert (move("import", replica.url), cluster.dbsize()) == (7, 0)
    assert "is a replica whose link to its master is down" in move.err


def test_a_replica_whose_link_is_up_but_silent_is_refused(source, replica):
    source.run("CONFIG SET repl-ping-replica-period 1000000", "SET a 2")
    eventually(lambda: replica.call("GET", "a") == b"2", "the last write to arrive")
    with closing(RedisEndpoint(*parse_redis_url(replica.url), 60)) as server:
        server.connect()
        with pytest.raises(DataError, match="has received nothing from its master"):
            server.wait_for_master(0.1, MoveDisplay())


def test_a_source_whose_writers_are_paused_can_be_imported(move, source):
    fill(source, 20, large=10)
    source.run("CLIENT PAUSE 600000 WRITE")
    assert move("import", source.url) == 0


def test_keys_and_fields_that_expire_meanwhile_are_no_differences(move, cluster, target, after_the_copy):
    cluster.execute("SET", "a", 1, "PX", 4000)
    cluster.execute("RPUSH", "b", 1)
    cluster.execute("PEXPIRE", "b", 4000)
    cluster.execute("HSET", "c", "f", 1, "g", 1)
    has_fields = target.has("HPEXPIRE") and cluster.execute("HPEXPIRE", "c", 4000, "FIELDS", 1, "f")
    if has_fields:
        cluster.execute("HSETEX", "d", "PX", 4000, "FIELDS", 1, "f", 1)
    after_the_copy(lambda: target.run("DEL a b d", *["HDEL c f"] * bool(has_fields)))
    assert move("export", target.url) == 0


def test_the_verification_finds_a_key_that_the_target_has_lost(move, cluster, target, after_the_copy):
    cluster.mset({"a": 1, "b": 2})
    after_the_copy(lambda: target.run("DEL b"))
    assert move("export", target.url) == 4
    assert 'differs: key "b" in database 0' in move.err


def test_an_export_stops_when_the_target_is_full(move, cluster, target):
    cluster.execute("RPUSH", "k", *[bytes(100_000)] * 60)
    target.run("CONFIG SET maxmemory 3mb")
    assert move("export", target.url) == 4
    assert "refuses writes: OOM " in move.err
    assert "The target may be incomplete: run the command again" in move.err


# --- Passwords and TLS ---

PASSWORD = "s3cr#t/p@ss?"


@pytest.fixture
def locked(source):
    source.call_all([("SET", "a", 1), ("ACL", "SETUSER", "ada", "on", ">" + PASSWORD, "~*", "+@all")])
    source.call("CONFIG", "SET", "requirepass", PASSWORD)
    return source.url.removeprefix("redis://")


@pytest.mark.parametrize("login", [f":{PASSWORD}", f"ada:{PASSWORD}", ":s3cr%23t%2Fp%40ss%3F", PASSWORD])
def test_the_password_can_be_in_the_url(move, locked, login):
    assert move("import", f"redis://{login}@{locked}/0") == 0
    assert "s3cr" not in move.out + move.err


def test_the_password_can_be_in_a_file_or_a_variable(move, locked, monkeypatch):
    Path("password").touch(0o600)
    Path("password").write_text(PASSWORD + "\n")
    assert move("import", f"redis://ada:@{locked}", "--redis-password-file", "password") == 0
    monkeypatch.setenv("REDISCLI_AUTH", PASSWORD)
    assert move("import", f"redis://{locked}", "--flush") == 0


@pytest.mark.parametrize("command", ["import", "export"])
@pytest.mark.parametrize(
    ("arguments", "code"),
    [
        ("redis://{}", 3),
        ("redis://:s3cr@{}", 3),
        ("redis://{}?password=s3cr", 3),
        ("redis://:s3cr@{}/3", 2),
        ("redis://:s3cr@{}x", 2),
        ("redis://:s3cr@{}?colour=red", 2),
        ("redis://ada:s3cr", 2),
        ("redis:/:s3cr@{}", 2),
        ("http://:s3cr@{}", 2),
        (":s3cr@{}", 2),
        ("file redis://:s3cr@{}", 2),
    ],
)
def test_no_error_shows_a_password(move, locked, command, arguments, code):
    assert move(command, *arguments.format(locked).split(), "--json") == code
    assert "s3cr" not in move.out + move.err


def test_tls_needs_the_authority_and_the_client_certificate(move, cluster, tmp_path):
    certificates.of_server(tmp_path), certificates.of_client(tmp_path)
    files = {"--tls-cert-file": "n1.crt", "--tls-key-file": "n1.key", "--tls-ca-cert-file": "n1-ca.crt"}
    options = [word for option, name in files.items() for word in (option, str(tmp_path / name))]
    with real_redis(*options, port_option="--tls-port") as source:
        source.run("SET a 1")
        url, client = (
            source.url.replace("redis", "rediss"),
            ("--redis-tls-cert", "ada.crt", "--redis-tls-key", "ada.key"),
        )
        assert (move("import", source.url), "for TLS, use rediss://" in move.err) == (3, True)
        assert (move("import", url, *client), "--redis-tls-ca FILE" in move.err) == (3, True)
        assert (move("import", url, "--redis-tls-ca", "n1-ca.crt"), "--redis-tls-cert FILE" in move.err) == (3, True)
        assert move("import", url, "--redis-tls-ca", "n1-ca.crt", *client) == 0
    assert cluster.get("a") == b"1"


def test_a_certificate_for_another_host_is_refused(move, tmp_path):
    certificates.of_server(tmp_path, hosts=["other.example"])
    files = {"--tls-cert-file": "n1.crt", "--tls-key-file": "n1.key", "--tls-ca-cert-file": "n1-ca.crt"}
    options = [word for option, name in files.items() for word in (option, str(tmp_path / name))]
    with real_redis(*options, "--tls-auth-clients", "no", port_option="--tls-port") as source:
        assert move("import", source.url.replace("redis", "rediss"), "--redis-tls-ca", "n1-ca.crt") == 3
    assert "mismatch" in move.err


@pytest.mark.parametrize(("policy", "warns"), [("allkeys-lru", True), ("volatile-ttl", True), ("noeviction", False)])
def test_an_import_warns_if_the_source_may_evict_keys(move, source, policy, warns):
    source.run("SET a 1", f"CONFIG SET maxmemory-policy {policy}")
    assert move("import", source.url) == 0
    assert (f"warning: the source has maxmemory-policy {policy}, but tf-raft never" in move.out) == warns


def test_an_export_warns_if_the_target_evicts_its_other_keys(move, cluster, target):
    target.call_all([("SET", f"own{number}", "x" * 100_000, "PXAT", FAR_MS) for number in range(50)])
    cluster.mset({f"new{number}": "x" * 100_000 for number in range(20)})
    target.run("CONFIG SET maxmemory-policy volatile-lru", "CONFIG SET maxmemory 8mb")
    assert move("export", target.url, "--replace") == 0
    assert "warning: the target has evicted " in move.out


def test_a_file_with_too_many_databases_is_refused_with_a_remedy(move, loader):
    with real_redis("--databases", "2000") as source:
        source.run("SELECT 1999", "SET a 1", "SAVE")
        assert move("import", f"{source.directory}/dump.rdb") == 7
    assert "import its URL" in move.err


@pytest.fixture
def member_deadlines(monkeypatch):
    """Imitates SPEXPIRETIME of Redis 8.12 as https://redis.io/commands/spexpiretime/ describes it. Returns the replies
    by member; all others get -1."""
    deadlines_ms = {}
    read = RedisEndpoint.read

    def read_with_deadlines(server, database, commands):
        replies = read(server, database, commands)
        for position, command in enumerate(commands):
            if command[0] == b"SPEXPIRETIME":
                assert command[2:4] == [b"MEMBERS", b"%d" % len(command[4:])]
                replies[position] = [deadlines_ms.get(member, -1) for member in command[4:]]
        return replies

    monkeypatch.setattr(RedisEndpoint, "read", read_with_deadlines)
    return deadlines_ms


def test_set_with_a_member_that_expires_is_left_out(move, source, cluster, member_deadlines):
    source.run("SADD sessions a brief")
    source.run("SADD plain a b")
    member_deadlines[b"brief"] = FAR_MS
    assert (move("import", source.url) != 0, cluster.keys("*")) == (True, [b"plain"])
    assert 'not carried: key "sessions" in database 0: it has members that expire' in move.err


def test_large_set_that_is_left_out_is_no_difference(move, source, member_deadlines):
    source.call("SADD", "sessions", *(f"m{number}" for number in range(3000)))
    source.run("SET other 1")
    _, members = source.call("SSCAN", "sessions", "0", "COUNT", "9999")
    member_deadlines[members[-1]] = FAR_MS
    move("import", source.url)
    assert ("not carried" in move.err, "differs" in move.err) == (True, False)


def test_member_that_expires_during_the_scan_is_not_copied(move, source, cluster, member_deadlines):
    source.run("SADD sessions a gone")
    member_deadlines[b"gone"] = -2
    assert (move("import", source.url), cluster.smembers("sessions")) == (0, {b"a"})
